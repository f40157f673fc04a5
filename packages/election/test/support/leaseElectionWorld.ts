/**
 * Three nodes of a lease election over one store, which stands for one replicated on the members themselves: a node
 * reaches it while it hears, and is heard by, some other node.
 */
import { Duration, Effect, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"

import { LeaseElection, LeaseStore } from "../../src/index.ts"
import {
  ElectionWorld,
  type FaultyLeaseStore,
  makeFaultyLeaseStore,
  runElection,
  type RunningElection
} from "../../src/testing/index.ts"

const members = ["a", "b", "c"] as const

const make = Effect.gen(function* () {
  const store = yield* LeaseStore
  const world = yield* Effect.scope
  const nodes = new Map<string, { readonly front: FaultyLeaseStore; readonly running: RunningElection }>()
  const cuts = new Set<string>()

  const weather = Effect.sync(() => {
    for (const [id, { front }] of nodes) {
      const others = members.filter((member) => member !== id)
      const isHeard = others.some((other) => !cuts.has(link(id, other)))
      const hears = others.some((other) => !cuts.has(link(other, id)))
      front.set({ _tag: isHeard ? (hears ? "None" : "LostReply") : "Hang" })
    }
  })
  const change = (how: () => void) => Effect.andThen(Effect.sync(how), weather)

  return ElectionWorld.of({
    members,
    // A leader is given up after its time to live and the drift since it was last read, and that at most a poll after it renewed.
    settling: Duration.seconds(13),
    start: Effect.fnUntraced(function* (id) {
      const front = makeFaultyLeaseStore(store)
      const node = LeaseElection.layer({ self: id }).pipe(Layer.provide(Layer.succeed(LeaseStore, front.store)))
      const running = yield* Effect.provideService(runElection(node), Scope.Scope, world)
      nodes.set(id, { front, running })
      yield* weather
      yield* TestClock.adjust("300 millis")
      return running.election
    }),
    crash: Effect.fnUntraced(function* (id) {
      const node = nodes.get(id)
      if (node === undefined) return
      nodes.delete(id)
      node.front.set({ _tag: "Outage" })
      yield* node.running.end("closed")
      yield* node.running.ended
    }),
    stop: (id, how) => nodes.get(id)?.running.end(how) ?? Effect.void,
    cut: (from, to) => change(() => cuts.add(link(from, to))),
    heal: (from, to) => change(() => cuts.delete(link(from, to))),
    advance: TestClock.adjust
  })
})

const link = (from: string, to: string) => `${from} to ${to}`

/** A world with the default timing, on the test clock. */
export const testClockWorld: Layer.Layer<ElectionWorld, never, LeaseStore> = Layer.effect(ElectionWorld, make)
