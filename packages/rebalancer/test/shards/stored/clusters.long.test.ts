// @effect-diagnostics missingEffectContext:off
/** The store tells clusters apart, however they were put together. */
import { LeaseElection, LeaseStore } from "@coterie/election"
import { HeartbeatMembership, SwimMembership } from "@coterie/membership"
import { makeMemoryNetwork, makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { EntityState, EntityStore, ShardKind } from "../../../src/index.ts"

const Counters = ShardKind.make({
  name: "counters",
  shards: 1,
  rpcs: RpcGroup.make(Rpc.make("Add", { success: Schema.Int }))
})

const counters = Counters.layer({
  run: () =>
    Counters.entities(() =>
      Effect.map(EntityState.open(Schema.Int, 0), (state) => ({ Add: () => state.updateAndGet((count) => count + 1) }))
    )
})

const memberships = {
  heartbeats: (cluster) =>
    Effect.map(makeMemoryNetwork, (network) =>
      Layer.provide(HeartbeatMembership.layer({ cluster, self: "a", peers: [] }), network.layer("http://a"))
    ),
  SWIM: (cluster) =>
    Effect.map(makeSwimMemoryNetwork, (network) =>
      Layer.provide(SwimMembership.layer({ cluster, self: "a", plaintext: true }), network.layer("127.0.0.1:1"))
    )
}

it.effect.each(Object.keys(memberships))("a cluster over %s cannot use the stored kind of another cluster", (name) => {
  const election = Layer.provide(LeaseElection.layer({ self: "a" }), LeaseStore.layerMemory)
  const addIn = (cluster) =>
    Effect.provide(
      Counters.client("ann", { timeout: "1 minute" }).Add(),
      Layer.provide(counters, [election, Layer.unwrap(memberships[name](cluster))])
    )
  return Effect.gen(function* () {
    assert.strictEqual(yield* addIn("production"), 1)
    assert.include((yield* Effect.flip(addIn("staging"))).message, "belongs to the cluster production")
    assert.strictEqual(yield* addIn("production"), 2)
  }).pipe(Effect.provide([EntityStore.layerMemory, Logger.layer([])]), withVirtualTime)
})
