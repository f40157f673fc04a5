/** How long a new coordinator waits for the leases of earlier ones, on the test clock. */
import {
  type Election,
  HeartbeatLeaseTransport,
  LeasedQuorumElection,
  LeaseElection,
  LeaseStore,
  PromiseStore,
  type PromiseStoreFailed
} from "@coterie/election"
import { HeartbeatMembership, type Heartbeats, type PeerCalls } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, type Duration, Effect, Exit, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"

import { BareShards } from "../../support/BareShards.ts"

const count = 6

type ElectionOf = (
  self: string,
  lease: Duration.Input
) => Layer.Layer<Election, PromiseStoreFailed, Heartbeats | PeerCalls>

/** Returns the seconds until the condition held, or Infinity. */
const pass = Effect.fnUntraced(function* (seconds: number, until = () => false) {
  for (let step = 1; step <= seconds * 4; step++) {
    yield* TestClock.adjust(250)
    if (until()) return step / 4
  }
  return Infinity
})

const atStore = (system = "postgres") =>
  Effect.map(Layer.build(Layer.fresh(LeaseStore.layerMemory)), (built) => {
    const store = { ...Context.get(built, LeaseStore), system, survivesRestarts: true }
    return (self, ttl) => Layer.provide(LeaseElection.layer({ self, ttl }), Layer.succeed(LeaseStore, store))
  })

const amongVoters = Effect.sync(() => {
  const files = new Map()
  const fileOf = (self) => ({
    load: Effect.sync(() => files.get(self)?.promised ?? 0),
    loadVoted: Effect.sync(() => files.get(self)?.voted),
    save: (promised, voted) => Effect.sync(() => void files.set(self, { promised, voted })),
    survivesRestarts: true
  })
  const electionOf = (self, lease) =>
    LeasedQuorumElection.layer({ lease }).pipe(
      Layer.provide([HeartbeatLeaseTransport.layer, Layer.succeed(PromiseStore, fileOf(self))])
    )
  return Object.assign(electionOf, { files })
})

/** Processes of these nodes, of which a, b and c vote. */
const makeCluster = Effect.fnUntraced(function* (electionOf: ElectionOf, nodes = ["a", "b", "c"]) {
  const network = yield* makeMemoryNetwork
  const peers = nodes.map((id) => ({ id, address: id }))
  const running = new Set<string>()
  const scopes = new Map()
  const start = Effect.fnUntraced(function* (self: string, lease: Duration.Input = "4 seconds") {
    const run = (shard) =>
      Effect.acquireRelease(
        Effect.sync(() => running.add(self + shard)),
        () => Effect.sync(() => running.delete(self + shard))
      )
    scopes.set(self, yield* Scope.make())
    const layer = BareShards.layer({ name: "rooms", shards: count, run }).pipe(
      Layer.provide(electionOf(self, lease)),
      Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers, voters: ["a", "b", "c"] })),
      Layer.provide(network.layer(self)),
      Layer.fresh
    )
    yield* Scope.provide(Layer.build(layer), scopes.get(self))
  })
  const stop = Effect.fnUntraced(function* (...some: Array<string>) {
    for (const self of some)
      yield* Effect.forkChild(Effect.map(Scope.close(scopes.get(self), Exit.void), () => scopes.delete(self)))
    yield* pass(300, () => some.every((self) => !scopes.has(self)))
  })
  yield* Effect.addFinalizer(() => Effect.suspend(() => stop(...scopes.keys())))
  const allRun = () => running.size === count
  /** Returns the seconds until the first shard runs. */
  const startAll = (some = nodes) =>
    Effect.andThen(
      Effect.forEach(some, (self) => start(self)),
      pass(60, () => [...running].some((work) => some.includes(work[0])))
    )
  return { start, stop, startAll, allRun, running }
})

describe("after an orderly stop in a store", () => {
  const restartAfter = Effect.fnUntraced(function* (seconds: number, system: string) {
    const { startAll, stop } = yield* makeCluster(yield* atStore(system))
    yield* startAll(["a"])
    yield* stop("a")
    yield* pass(seconds)
    return yield* startAll(["a"])
  }, Effect.scoped)

  it.effect("a prompt restart does not wait", () =>
    Effect.map(restartAfter(5, "postgres"), (seconds) => assert.isBelow(seconds, 4))
  )

  it.effect("a later start waits for a leader and for leases that a restore may have forgotten", () =>
    Effect.map(restartAfter(9, "postgres"), (seconds) => assert.closeTo(seconds, 12, 2))
  )

  it.effect("a later start on a SQLite file does not wait", () =>
    Effect.map(restartAfter(600, "sqlite"), (seconds) => assert.isBelow(seconds, 4))
  )
})

describe("after an orderly stop among voters", () => {
  // The votes last 4.2 s, and the leases of shards 7.5 s more.
  const withoutWait = 9

  it.effect.each([[[["a", "b", "c"]]], [[["a"], ["b"], ["c"]]], [[["c"], ["b"], ["a"]]]])(
    "a restart waits only for the votes, if they stop in the order %j",
    ([groups]) =>
      Effect.gen(function* () {
        const { startAll, stop } = yield* makeCluster(yield* amongVoters)
        yield* startAll()
        for (let round = 0; round < 2; round++) {
          yield* pass(1)
          for (const group of groups) yield* stop(...group)
          assert.isBelow(yield* startAll(), withoutWait)
        }
      })
  )

  it.effect("a restart waits for the leases if the last process has not stored its stop", () =>
    Effect.gen(function* () {
      const electionOf = yield* amongVoters
      const { startAll, stop } = yield* makeCluster(electionOf)
      yield* startAll()
      for (const node of "abc") yield* stop(node)
      const { promised, voted } = electionOf.files.get("c")
      electionOf.files.set("c", { promised, voted: { ...voted, stoppedRuns: undefined } })
      assert.closeTo(yield* startAll(), 13, 2)
    })
  )

  it.effect("a restart waits for the leases if a node without a vote may have one", () =>
    Effect.gen(function* () {
      const { startAll, stop } = yield* makeCluster(yield* amongVoters, ["a", "b", "c", "d"])
      yield* startAll()
      yield* pass(5)
      for (const node of "abcd") yield* stop(node)
      assert.closeTo(yield* startAll(["a", "b", "c"]), 13, 2)
    })
  )
})

it.effect.each<readonly [string, Effect.Effect<ElectionOf, never, Scope.Scope>]>([
  ["in a store", atStore()],
  ["among voters", amongVoters]
])("restarts %s do not begin the wait for a lease that was rolled back again", ([, place]) =>
  Effect.gen(function* () {
    const { allRun, start, stop } = yield* makeCluster(yield* place)
    for (const self of "abc") yield* start(self, "30 seconds")
    assert.isBelow(yield* pass(100, allRun), Infinity)
    for (let step = 0; step < 15; step++) {
      yield* stop("abc"[step % 3])
      yield* start("abc"[step % 3])
      yield* pass(9)
    }
    yield* stop("a", "b", "c")
    for (const self of "ab") yield* start(self)
    assert.isBelow(yield* pass(100, allRun), 20)
  })
)
