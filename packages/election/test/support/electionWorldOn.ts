/**
 * Three nodes of an election over heartbeats of any kind, on the test clock.
 *
 * A start takes 300 ms, so that the nodes do not beat in step: some faults show only then.
 */
import { CallFailed, Heartbeats, PeerCalls } from "@coterie/membership"
import { Context, Duration, Effect, Latch, Layer, Scope } from "effect"

import type { Election } from "../../src/index.ts"
import { ElectionWorld, runElection, type RunningElection } from "../../src/testing/index.ts"

/** An election on top of one node's heartbeats; called again for the same node when it restarts. */
export type ElectionOf = (self: string) => Layer.Layer<Election, unknown, Heartbeats | PeerCalls>

/** What the nodes stand on. */
export interface Ground extends Pick<ElectionWorld["Service"], "advance" | "cut" | "heal"> {
  /** The heartbeats of one node with the default timing: 1 s, dead after 4 s. */
  readonly heartbeats: (self: string) => Layer.Layer<Heartbeats | PeerCalls, unknown>
}

/** The members of each world. */
export const members = ["a", "b", "c"] as const

/** A fresh world; closes with its scope. */
export const electionWorldOn =
  (ground: Effect.Effect<Ground, never, Scope.Scope>) =>
  (election: ElectionOf): Layer.Layer<ElectionWorld> =>
    Layer.effect(ElectionWorld, Effect.flatMap(ground, make(election)))

const make = (election: ElectionOf) =>
  Effect.fnUntraced(function* ({ heartbeats, ...ground }: Ground) {
    const world = yield* Effect.scope
    const nodes = new Map<string, RunningElection & { readonly powerCut: Latch.Latch }>()
    return ElectionWorld.of({
      ...ground,
      members,
      // A leader is given up after 4 s, found dead at a tick up to 1 s later, and the others learn within another second.
      settling: Duration.seconds(6),
      start: Effect.fnUntraced(function* (id) {
        const powerCut = yield* Latch.make()
        const layer = election(id).pipe(
          Layer.provide(contactUntil(powerCut)),
          Layer.provide(heartbeats(id)),
          Layer.orDie
        )
        const node = yield* Effect.provideService(runElection(layer), Scope.Scope, world)
        nodes.set(id, { ...node, powerCut })
        // The world ends without goodbyes: nobody lets time pass for them.
        yield* Scope.addFinalizer(world, powerCut.open)
        yield* ground.advance(Duration.millis(300))
        return node.election
      }),
      crash: Effect.fnUntraced(function* (id) {
        const node = nodes.get(id)
        if (node === undefined) return
        yield* node.powerCut.open
        yield* node.end("closed")
        yield* node.ended
      }),
      stop: (id, how) => nodes.get(id)?.end(how) ?? Effect.void
    })
  })

/**
 * What a node that says no goodbye can still send: after the power cut all calls fail at once, also those under way,
 * and nobody is beaten.
 */
const contactUntil = (powerCut: Latch.Latch) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const calls = yield* PeerCalls
      const heartbeats = yield* Heartbeats
      return Context.make(PeerCalls, {
        ...calls,
        call: (peer, { name, ...question }) =>
          Effect.raceFirst(
            Effect.andThen(
              powerCut.await,
              Effect.fail(new CallFailed({ peer, name, kind: "unreachable", detail: "a power cut" }))
            ),
            calls.call(peer, { name, ...question })
          )
      }).pipe(
        Context.add(Heartbeats, {
          ...heartbeats,
          beatNow: Effect.raceFirst(powerCut.await, heartbeats.beatNow)
        })
      )
    })
  )
