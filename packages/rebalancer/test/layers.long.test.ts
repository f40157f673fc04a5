/** What users expect of every layer, tried on whole stacks. */
import {
  FilePromiseStore,
  HeartbeatLeaseTransport,
  InMemoryGroups,
  LeaderLease,
  leaderTask,
  LeasedQuorumElection,
  LeaseElection,
  LeaseStore,
  PromiseStore,
  SqlitePromiseStore
} from "@coterie/election"
import { HeartbeatMembership, StaticMembership, SwimHeartbeats, SwimMembership } from "@coterie/membership"
import { makeMemoryNetwork, makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { HttpTransport } from "@coterie/membership/transport/http"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import { Planner, Rebalancer, ShardKind } from "../src/index.ts"

const voters = ["a", "b", "c"]
const memberships = {
  SWIM: Effect.map(
    makeSwimMemoryNetwork,
    (network) => (self) =>
      SwimHeartbeats.layer({ voters }).pipe(
        Layer.provideMerge(SwimMembership.layer({ cluster: "test", self, seeds: ["a"], plaintext: true })),
        Layer.provide(network.layer(self))
      )
  ),
  heartbeats: Effect.map(
    makeMemoryNetwork,
    (network) => (self) =>
      Layer.provide(
        HeartbeatMembership.layer({
          cluster: "test",
          self,
          peers: voters.map((id) => ({ id, address: id }))
        }),
        network.layer(self)
      )
  )
}
const Rooms = ShardKind.make({ name: "rooms", shards: 6 })
const withShards = (election) => Layer.provide(Rooms.layer({ run: () => Effect.never }), election)
const buildFresh = (layer) => Layer.build(Layer.fresh<never, never, never>(layer))
const stacks = {
  "shards over voters": () =>
    withShards(Layer.provide(LeasedQuorumElection.layer(), [HeartbeatLeaseTransport.layer, PromiseStore.layerMemory])),
  "shards over a store": (self, store) =>
    withShards(Layer.provide(LeaseElection.layer({ self }), Layer.succeedContext(store))),
  "local shards with a slow cleanup": () =>
    Rooms.layerLocal({
      run: () => Effect.addFinalizer(() => Effect.sleep("1 second"))
    })
}

describe.concurrent.for(Object.entries(memberships))("under TestClock, with %s", ([, makeMembership]) => {
  for (const [name, stack] of Object.entries(stacks))
    it.effect(`the scope of ${name} closes`, () =>
      Effect.gen(function* () {
        const membership = yield* makeMembership
        const store = yield* Layer.build(LeaseStore.layerMemory)
        for (const self of voters) yield* buildFresh(Layer.provide(stack(self, store), membership(self)))
        yield* Effect.repeat(TestClock.adjust("500 millis"), { times: 50 })
      }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
    )
})

for (const [name, nodes, election] of [
  [
    "voters",
    voters,
    () => Layer.provide(LeasedQuorumElection.layer(), [HeartbeatLeaseTransport.layer, PromiseStore.layerMemory])
  ],
  ["a store", ["a"], (self) => Layer.provide(LeaseElection.layer({ self, ttl: "4s" }), LeaseStore.layerMemory)]
] as const)
  it.effect(`shards over ${name} keep running while a leader's task makes each leader resign`, () =>
    Effect.gen(function* () {
      const membership = yield* memberships.heartbeats
      const terms = new Set()
      let starts = 0
      const task = leaderTask(LeaderLease.use(({ term }) => Effect.die(terms.add(term))))
      const run = () => Effect.sync(() => starts++)
      for (const self of nodes) {
        const shards = Rooms.layer({ ...(self === "a" && { run }) })
        yield* buildFresh(
          Layer.merge(shards, task).pipe(Layer.provide(election(self)), Layer.provide(membership(self)))
        )
      }
      yield* Effect.repeat(TestClock.adjust("100 millis"), { times: 2400 })
      assert.isAbove(terms.size, 3)
      assert.strictEqual(starts, 6)
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
  )

describe("a layer names a wrong or unknown option", () => {
  for (const [layer, expected] of [
    [Planner.layer({ start: 0.03 }), "Planner: settle must be less than start (0.03), not 0.05"],
    [Planner.layer({ maxMove: 1 }), "Planner: maxMove is not an option;"],
    [FilePromiseStore.layer(undefined), "FilePromiseStore: path is missing"],
    [FilePromiseStore.layer(""), "FilePromiseStore: path must"],
    [SqlitePromiseStore.layer({ path: "", node: "a" }), "SqlitePromiseStore: path"],
    [InMemoryGroups.layer({}), "InMemoryGroups: groups is missing"],
    [Rebalancer.layerPlacement({ movesPerNode: 1 }), "pass movesPerNode to Planner.layer"],
    [Rebalancer.layerPlacement({ weights: {} }), "Rebalancer: weights is not an option;"],
    [LeaseElection.layer({ self: "a", nmae: "x" }), "LeaseElection: nmae is not an option;"],
    [StaticMembership.layer({}), "StaticMembership: self is missing"],
    [
      HeartbeatMembership.layer({ cluster: "c", self: "a", peers: [{ id: "a", adress: "a" }] }),
      "peers[0].adress is not an option;"
    ],
    [UdpTransport.layer({ port: Number.NaN }), "UdpTransport: port must be"],
    [HttpTransport.layerListening({}), "HttpTransport: listen is missing"]
  ])
    it.effect(expected, () =>
      Effect.gen(function* () {
        const told = []
        yield* Layer.build(layer).pipe(
          Effect.catchCause((cause) => Effect.logError(Cause.squash(cause).message)),
          Effect.provide(Logger.layer([Logger.make(({ message }) => told.push(message))]))
        )
        assert.include(told.join(), expected)
      })
    )
})
