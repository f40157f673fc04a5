/** The election over each membership, with three voters and a node d without a vote. All four run the same layers. */
import { HeartbeatMembership, Heartbeats, PeerCalls, SwimHeartbeats, SwimMembership } from "@coterie/membership"
import { makeMemoryNetwork, makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Exit, Layer, Logger, Scope } from "effect"
import { TestClock } from "effect/testing"

import {
  answerFollowers,
  Election,
  FollowedElection,
  HeartbeatLeaseTransport,
  LeasedQuorumElection,
  LeaseElection,
  LeaseStore,
  makeClusterLeader,
  PromiseStore
} from "../../../src/index.ts"

const ids = ["a", "b", "c", "d"]
const three = ["a", "b", "c"]
const peers = ids.map((id) => ({ id, address: id }))

const memberships = {
  SWIM: Effect.map(
    makeSwimMemoryNetwork,
    (network) => (self, voters) =>
      SwimHeartbeats.layer({ voters }).pipe(
        Layer.provideMerge(SwimMembership.layer({ cluster: "test", self, seeds: ["a"], plaintext: true })),
        Layer.provide(network.layer(self))
      )
  ),
  heartbeats: Effect.map(
    makeMemoryNetwork,
    (network) => (self, voters) =>
      Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers, voters }), network.layer(self))
  )
}
/** The transport hides the membership from the election, as a user's own layer may. */
const leased = (cluster) =>
  Layer.provide(LeasedQuorumElection.layer(), [
    Layer.provide(HeartbeatLeaseTransport.layer, cluster),
    PromiseStore.layerMemory
  ])

const pass = (seconds) => Effect.repeat(TestClock.adjust("250 millis"), { times: seconds * 4 })

const start = (layer) =>
  Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const services = yield* Layer.buildWithScope(Layer.fresh<Election | PeerCalls, never, never>(layer), scope)
    return { ...Context.get(services, Election), services, stop: Scope.close(scope, Exit.void) }
  })
const leadersOf = (nodes) =>
  Effect.forEach(nodes, (node: Election["Service"]) => Effect.map(node.leadership, ({ leader }) => leader))

/** Runs a test, which gets the warnings so far. */
const watched = (test) => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && warnings.push(String(message)))
  return Effect.gen(() => test(warnings)).pipe(Effect.scoped, Effect.provide(Logger.layer([logger])))
}

describe.each(Object.entries(memberships))("over %s", (_, makeMembership) => {
  describe("a node without a vote", () => {
    it.effect("learns each leader, never leads, and causes no warning", () =>
      watched(function* (warnings) {
        const membership = yield* makeMembership
        const [a, b, c, d] = yield* Effect.forEach(ids, (id) => start(leased(membership(id, three))))
        yield* pass(15)
        assert.deepStrictEqual(yield* leadersOf([a, b, c, d]), ["a", "a", "a", "a"])
        assert.deepStrictEqual(warnings, [])
        assert.deepInclude(yield* d.explain, { self: "a", leader: "a" })
        assert.isTrue(d.termsFence)

        yield* Effect.forkChild(a.stop)
        yield* pass(15)
        assert.deepStrictEqual(yield* leadersOf([b, c, d]), ["b", "b", "b"])

        // b and d would be a majority of three, if d counted.
        yield* Effect.forkChild(c.stop)
        yield* pass(20)
        assert.deepStrictEqual(yield* leadersOf([b, d]), [undefined, undefined])
      })
    )

    it.effect("warns if its list of voters is another", () =>
      watched(function* (warnings) {
        const membership = yield* makeMembership
        for (const id of ids) yield* start(leased(membership(id, id === "d" ? ["a"] : three)))
        yield* pass(15)
        assert.include(warnings.join(), "two nodes may lead")
      })
    )

    it.effect("still starts on custom heartbeats that have no peers to ask", () =>
      watched(function* () {
        const copy = Layer.effect(
          Heartbeats,
          Heartbeats.useSync((heartbeats) => ({ ...heartbeats }))
        )
        const cluster = Layer.provideMerge(copy, (yield* makeMembership)("d", three))
        const d = yield* start(leased(cluster))
        yield* pass(15)
        assert.deepStrictEqual(yield* leadersOf([d]), [undefined])
      })
    )
  })

  it.effect("LeaseElection has no voters, so any node may lead", () =>
    watched(function* () {
      const membership = yield* makeMembership
      const store = yield* Layer.build(LeaseStore.layerMemory)
      const node = (self) =>
        start(Layer.provide(LeaseElection.layer({ self }), [Layer.succeedContext(store), membership(self, three)]))
      const d = yield* node("d")
      yield* pass(15)
      const a = yield* node("a")
      yield* pass(5)
      assert.deepStrictEqual(yield* leadersOf([a, d]), ["d", "d"])
    })
  )

  it.effect("FollowedElection follows voters, whether or not their program answers followers itself", () =>
    watched(function* () {
      const membership = yield* makeMembership
      const cluster = membership("a", ["a"])
      const a = yield* start(Layer.merge(leased(cluster), cluster))
      const timing = { interval: Duration.seconds(1), deadAfter: Duration.seconds(4) }
      const d = yield* start(
        Layer.provide(FollowedElection.layer({ voters: ["a"], ...timing }), membership("d", ["a"]))
      )
      yield* pass(15)
      assert.deepStrictEqual(yield* leadersOf([d]), ["a"])

      const calls = Context.get(a.services, PeerCalls)
      yield* makeClusterLeader(a, calls, true)
      yield* answerFollowers({ ...a, leadership: Effect.succeed({ leader: "own", term: 9 }) }, calls, true)
      yield* pass(10)
      assert.deepStrictEqual(yield* leadersOf([d]), ["own"])
    })
  )
})
