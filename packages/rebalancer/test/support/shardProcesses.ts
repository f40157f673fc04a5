/** Processes that run shards together, on the test clock: real elections and heartbeats over a network in memory. */
import { HeartbeatLeaseTransport, LeasedQuorumElection, PromiseStore } from "@coterie/election"
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { Context, Deferred, Duration, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"

import { Overrides, ShardDirectory } from "../../src/index.ts"
import { BareShards } from "./BareShards.ts"

/** How many shards there are. */
export const count = 12

/** What shards stand on, in the process of one node. */
export const makeGround = Effect.fnUntraced(function* (voters: ReadonlyArray<string>, promised = 0) {
  const network = yield* makeMemoryNetwork
  const disks = new Map(voters.map((id) => [id, promised]))
  const votedUnder = new Map()
  const peers = voters.map((id) => ({ id, address: id }))
  const ground = (self: string) =>
    LeasedQuorumElection.layer().pipe(
      Layer.provide(HeartbeatLeaseTransport.layer),
      Layer.provide(
        Layer.succeed(PromiseStore, {
          load: Effect.sync(() => disks.get(self) ?? 0),
          loadVoted: Effect.sync(() => votedUnder.get(self)),
          save: (promised, voted) =>
            Effect.sync(() => {
              disks.set(self, promised)
              votedUnder.set(self, voted)
            }),
          survivesRestarts: true
        })
      ),
      Layer.provideMerge(HeartbeatMembership.layer({ cluster: "test", self, peers })),
      Layer.provide(network.layer(self)),
      Layer.orDie
    )
  /** Cuts a node off from all others, or lets it reach them again. */
  const setLinks = (change: "cut" | "heal", self: string) =>
    Effect.forEach(
      voters.filter((other) => other !== self),
      (other) => Effect.andThen(network[change](self, other), network[change](other, self)),
      { discard: true }
    )
  return { ground, setLinks }
})

/**
 * A cluster whose voters are the given nodes; its processes stop with the scope, all at once. With `promised`, they
 * have voted before, so a majority can start without the rest.
 */
export const makeShardsCluster = Effect.fnUntraced(function* (voters: ReadonlyArray<string>, promised = 0) {
  const { ground, setLinks } = yield* makeGround(voters, promised)
  const decisions = Context.get(yield* Layer.build(Overrides.layerMemory), Overrides)
  const processes = new Set<Effect.Effect<void>>()
  yield* Effect.addFinalizer(() => finish(Effect.all(processes, { concurrency: "unbounded" })))

  /** Starts a program that provides itself with the layer, as a process does. */
  const start = Effect.fnUntraced(function* (self: string, options: Record<string, unknown> = {}) {
    const started = yield* Deferred.make<{
      readonly shards: BareShards["Service"]
      readonly directory: ShardDirectory["Service"]
    }>()
    const closed = yield* Deferred.make<void>()
    const fiber = yield* Effect.gen(function* () {
      yield* Deferred.succeed(started, { shards: yield* BareShards, directory: yield* ShardDirectory })
      yield* Deferred.await(closed)
    }).pipe(
      Effect.provide(
        Layer.merge(BareShards.layer({ name: "rooms", shards: count, ...options }), ShardDirectory.layer()).pipe(
          Layer.provide([ground(self), Layer.succeed(Overrides, decisions)])
        )
      ),
      Effect.forkDetach
    )
    /** Ends the program by the end of its scope, or as `runMain` does on SIGTERM. */
    const end = (how: "closed" | "interrupted" = "closed") =>
      Effect.andThen(
        how === "closed" ? Deferred.succeed(closed, undefined) : Effect.sync(() => fiber.interruptUnsafe()),
        Effect.asVoid(Fiber.await(fiber))
      )
    processes.add(end())
    return { ...(yield* Deferred.await(started)), end }
  })
  return {
    start,
    /** What operators decided, the same for all. */
    decisions,
    cutOff: (node: string) => setLinks("cut", node),
    reconnect: (node: string) => setLinks("heal", node)
  }
})

const stepMillis = 10

/** Lets time pass until the condition holds, and returns how long that took, in ms. */
export const until = Effect.fnUntraced(function* (condition: () => boolean, what: string) {
  for (let passed = 0; passed <= 120_000; passed += stepMillis) {
    // First of all: no clock shows the same time twice when real processes do one thing after another.
    yield* TestClock.adjust(Duration.millis(stepMillis))
    if (condition()) return passed
  }
  return yield* Effect.die(new Error(`not within 2 minutes: ${what}`))
})

/** Lets time pass until the effect ends, and returns how long that took, in ms, and its result. */
export const finish = Effect.fnUntraced(function* <A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect)
  const took = yield* until(() => fiber.pollUnsafe() !== undefined, "the end of an effect")
  return [took, yield* Fiber.join(fiber)] as const
})
