/** Calls to one entity that overlap, because each waits. The caller is in the entity's process. */
import { ShardKind } from "@coterie/rebalancer"
import { Context, Effect, Layer } from "effect"
import { Entity, TestRunner } from "effect/cluster"
import { Rpc, RpcGroup } from "effect/rpc"

import type { Feature, Sample } from "../Comparison.ts"
import { timeOften } from "../timing.ts"

const rpc = Rpc.make("Wait")
const handlers = { Wait: () => Effect.sleep(1) }
const Rooms = ShardKind.make({ name: "rooms", shards: 30, rpcs: RpcGroup.make(rpc) })
const Room = Entity.make("Room", [rpc])

const atOnce =
  (call: () => Effect.Effect<unknown, unknown>): Sample =>
  ({ size }) =>
    timeOften(Effect.replicateEffect(Effect.suspend(call), size, { concurrency: "unbounded" }))

export const feature: Feature = Effect.gen(function* () {
  const run = () => Rooms.entities(() => Effect.succeed(Rooms.of(handlers)), { concurrent: ["Wait"] })
  const rooms = Context.get(yield* Layer.build(Rooms.layerLocal({ run })), Rooms)
  const peer = Layer.provideMerge(Room.toLayer(handlers, { concurrency: "unbounded" }), TestRunner.layer)
  const roomOf = yield* Effect.provide(Room.client, yield* Layer.build(peer))
  return {
    concurrent: {
      task: "time of N calls to one key that each wait 1 ms",
      size: 50,
      ours: { "Effect: entities with `concurrent`": atOnce(() => rooms.client("lobby").Wait()) },
      peer: { name: "Effect Cluster with unbounded concurrency", sample: atOnce(() => roomOf("lobby").Wait()) }
    }
  }
})
