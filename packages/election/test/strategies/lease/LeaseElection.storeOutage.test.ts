/** `storeOutage` on the test clock. The simulator puts its rules through random faults. */
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { Unavailable } from "../../../src/ConsensusGroups.ts"
import { Election, LeaderLease, LeaseElection, LeaseStore, LeaseStoreError } from "../../../src/index.ts"

const pass = (seconds: number) => Effect.replicateEffect(TestClock.adjust("200 millis"), 5 * seconds, { discard: true })

/** `a` leads and `b` follows. Each node can be cut off from the store, and both from each other. */
const makePair = Effect.fnUntraced(function* (options: { readonly storeOutage?: Duration.Input }) {
  const network = yield* makeMemoryNetwork
  const store = Context.get(yield* Layer.build(LeaseStore.layerMemory), LeaseStore)
  const withoutStore = new Set<string>()
  const peers = ["a", "b"].map((id) => ({ id, address: id }))
  const start = Effect.fnUntraced(function* (self: string) {
    const down = new LeaseStoreError({
      store: "memory",
      operation: "read",
      reason: new Unavailable({ detail: "down" })
    })
    const reach = Effect.suspend(() => (withoutStore.has(self) ? Effect.fail(down) : Effect.void))
    const layer = LeaseElection.layer({ self, ttl: "4 seconds", ...options }).pipe(
      Layer.provide(
        Layer.succeed(LeaseStore, {
          ...store,
          read: (name) => Effect.andThen(reach, store.read(name)),
          renew: (name, by) => Effect.andThen(reach, store.renew(name, by)),
          takeOver: (name, claim) => Effect.andThen(reach, store.takeOver(name, claim))
        })
      ),
      Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers })),
      Layer.provide(network.layer(self))
    )
    const election = Context.get(yield* Layer.build(layer), Election)
    yield* pass(5)
    return election
  })
  const a = yield* start("a")
  const b = yield* start("b")
  const separate = Effect.andThen(network.cut("a", "b"), network.cut("b", "a"))
  return { a, b, store, withoutStore, separate }
})

describe("a leader with storeOutage", () => {
  it.effect("leads without the store for that long, which the stored lease tells earlier releases", () =>
    Effect.gen(function* () {
      const { a, b, store, withoutStore } = yield* makePair({ storeOutage: "30 seconds" })
      assert.strictEqual((yield* store.read("leader"))?.ttlMillis, 30_000)
      withoutStore.add("a").add("b")
      yield* pass(26)
      assert.deepStrictEqual([yield* a.isLeader, (yield* b.leadership).leader], [true, "a"])
      yield* pass(3)
      assert.isFalse(yield* a.isLeader)
    })
  )

  it.effect("is replaced by its follower after one ttl when it is cut off", () =>
    Effect.gen(function* () {
      const { a, b, separate, withoutStore } = yield* makePair({ storeOutage: "30 seconds" })
      withoutStore.add("a")
      yield* separate
      yield* pass(5)
      assert.deepStrictEqual([yield* a.isLeader, yield* b.isLeader], [false, true])
    })
  )
})

it.effect("the first leader after an outage knows how long no node has led", () =>
  Effect.gen(function* () {
    const { a, withoutStore } = yield* makePair({})
    withoutStore.add("a").add("b")
    yield* pass(20)
    withoutStore.delete("a")
    yield* pass(1)
    const { vacancy = Duration.zero } = yield* a.whileLeader(Effect.service(LeaderLease))
    // It led for up to 3.8 s of the 20.
    assert.closeTo(Duration.toMillis(vacancy), 17_000, 900)
  })
)
