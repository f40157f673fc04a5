/** Tells the rebalancer about the nodes, and about the owner and load of each shard. */
import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { makeSnapshot, makeSnapshotNodes, Placement, type SnapshotNode } from "@coterie/rebalancer"
import { type Duration, Effect, Layer, Schema } from "effect"

import { Cpu } from "./Cpu.ts"
import { shards, Store } from "./Store.ts"

const cpuCall = PeerCall.make({ name: "kv.cpu", reply: Schema.Finite })

const makePlacement = Effect.fn(function* (grace: Duration.Input) {
  const { self } = yield* Membership
  const calls = yield* PeerCalls
  const store = yield* Store
  const { usage } = yield* Cpu
  const snapshotNodes = yield* makeSnapshotNodes({ grace })

  yield* cpuCall.serve(calls, () => usage)
  const withCpu = Effect.fn(function* (node: SnapshotNode) {
    if (node.condition !== "active") return node
    const asked = Effect.orElseSucceed(cpuCall.call(calls, node.id), () => undefined)
    return { ...node, cpu: yield* node.id === self ? usage : asked }
  })

  const read = Effect.gen(function* () {
    const nodes = yield* snapshotNodes(shards.map(store.ownerOf))
    return makeSnapshot({
      dimensions: ["keys"],
      nodes: yield* Effect.forEach(nodes, withCpu, { concurrency: "unbounded" }),
      shards: shards.map((shard) => ({ replicas: [store.ownerOf(shard)], load: [1 + store.keysIn(shard)] }))
    })
  })
  return Placement.of({ read })
})

export const placement = (grace: Duration.Input) => Layer.effect(Placement, makePlacement(grace))
