/** Nodes with different lists of voters, over both kinds of heartbeats. */
import { createHash } from "node:crypto"

import { HeartbeatMembership, SwimHeartbeats, SwimMembership } from "@coterie/membership"
import { makeMemoryNetwork, makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Redacted } from "effect"
import { TestClock } from "effect/testing"

import { Election, HeartbeatLeaseTransport, LeasedQuorumElection, PromiseStore } from "../../../src/index.ts"

const keys = [Redacted.make(createHash("sha256").update("swim").digest("base64"))] as const

const election = LeasedQuorumElection.layer().pipe(
  Layer.provide([HeartbeatLeaseTransport.layer, PromiseStore.layerMemory])
)

const start = <E>(layer: Layer.Layer<Election, E>) => Effect.map(Layer.build(Layer.fresh(layer)), Context.get(Election))

/** Lets seconds pass, and returns every node that has led meanwhile. */
const leadersDuring = Effect.fnUntraced(function* (nodes: ReadonlyArray<Election["Service"]>, seconds: number) {
  const leaders = new Set<string>()
  for (let step = 0; step < seconds * 10; step++) {
    yield* TestClock.adjust("100 millis")
    for (const { self } of yield* Effect.filter(nodes, (node) => node.isLeader)) leaders.add(self)
  }
  return [...leaders]
})

it.effect("a quorum of a longer list waits for the leader of the old list, and says why", () => {
  const logged: Array<unknown> = []
  return Effect.gen(function* () {
    const network = yield* makeMemoryNetwork
    const node = (ids: string) => (self: string) => {
      const peers = ids.split("").map((id) => ({ id, address: id }))
      return start(
        election.pipe(
          Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers })),
          Layer.provide(network.layer(self))
        )
      )
    }
    const old = yield* Effect.forEach(["a", "b"], node("abc"))
    yield* Effect.scoped(Effect.flatMap(node("abc")("c"), () => leadersDuring(old, 5)))
    assert.deepStrictEqual(yield* leadersDuring(old, 5), ["a"])
    const grown = yield* Effect.forEach(["c", "d", "e"], node("abcde"))
    assert.deepStrictEqual(yield* leadersDuring([...old, ...grown], 20), ["a"])

    for (const { explain } of grown) {
      const standing = (yield* explain).members.find(({ id }) => id === "c")
      assert.match(standing?.detail ?? "", /^neither bids nor votes while a may lead with other election settings/)
    }
    const warnings = logged.filter((line) => JSON.stringify(line).includes("election.other_leader"))
    assert.lengthOf(warnings, 1, "only c hears a, and warns once")
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(message))])))
})

it.effect("over SWIM, new voters wait for a leader that does not list them", () =>
  Effect.gen(function* () {
    const network = yield* makeSwimMemoryNetwork
    const node = (ids: string) => (self: string) =>
      start(
        election.pipe(
          Layer.provide(SwimHeartbeats.layer({ voters: ids.split("") })),
          Layer.provide(SwimMembership.layer({ cluster: "test", self, keys, seeds: ["a"] })),
          Layer.provide(network.layer(self))
        )
      )
    const old = yield* node("a")("a")
    assert.deepStrictEqual(yield* leadersDuring([old], 3), ["a"])
    const grown = yield* Effect.forEach(["b", "c"], node("abc"))
    assert.deepStrictEqual(yield* leadersDuring([old, ...grown], 20), ["a"])
    for (const { explain } of grown)
      assert.include(
        (yield* explain).members.map(({ reason }) => reason),
        "waiting"
      )
  })
)

it.effect("two new voters elect nobody beside a leader with which they exchange no lease messages", () =>
  Effect.gen(function* () {
    const network = yield* makeMemoryNetwork
    const node = (ids: string) => (self: string) => {
      const peers = ids.split("").map((id) => ({ id, address: id }))
      const membership = HeartbeatMembership.layer({ cluster: "test", self, peers })
      return start(election.pipe(Layer.provide(membership), Layer.provide(network.layer(self))))
    }
    const old = yield* Effect.forEach(["c", "d", "e"], node("cde"))
    assert.deepStrictEqual(yield* leadersDuring(old, 5), ["c"])
    const all = [...old, ...(yield* Effect.forEach(["a", "b"], node("abc")))]
    yield* leadersDuring(all, 30)
    const leading = yield* Effect.filter(all, ({ isLeader }) => isLeader)
    assert.deepStrictEqual(yield* Effect.forEach(leading, ({ leadership }) => leadership), [{ leader: "c", term: 1 }])
  })
)
