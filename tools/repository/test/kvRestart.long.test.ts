/** The service of "Build a clustered service", with its default grace period, through a restart of all nodes. */
import { LeaderNote } from "@coterie/election"
import { TestCluster } from "@coterie/election/testing"
import { Reachability } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"

import { balance } from "../../../examples/kv/balance.ts"
import { Cpu } from "../../../examples/kv/Cpu.ts"
import { service } from "../../../examples/kv/service.ts"
import { shards, Store } from "../../../examples/kv/Store.ts"

const nodes = ["a", "b", "c", "d"]
const node = balance.pipe(Layer.provideMerge(service("1 minute")), Layer.provide(Reachability.layer()))

describe("examples/kv", () => {
  it.effect("moves no shard when its nodes restart 15 s apart, and empties a node that never returns", () => {
    const moves = []
    const logger = Logger.make(({ message }) => /^shard \d+ moved/.test(String(message)) && moves.push(message))
    return Effect.gen(function* () {
      const store = yield* Store
      const cluster = yield* TestCluster.make({ nodes, layer: () => node })
      const countOf = (id) => shards.filter((shard) => store.ownerOf(shard) === id).length
      const oneByOne = (ids: Array<string>, act: "start" | "stop") =>
        Effect.forEach(ids, (id) => Effect.andThen(cluster[act](id), cluster.advance("15 seconds")))
      yield* cluster.until(Effect.sync(() => nodes.every((id) => countOf(id) === 3)))
      assert.isNotEmpty(moves.splice(0))

      yield* oneByOne(nodes, "stop")
      yield* oneByOne(nodes, "start")
      assert.deepStrictEqual(moves, [])

      yield* Effect.forEach(nodes, cluster.crash)
      yield* oneByOne(["a", "b", "d"], "start")
      assert.deepStrictEqual(moves, [])
      yield* cluster.until(Effect.sync(() => countOf("c") === 0))
    }).pipe(
      Effect.scoped,
      Effect.provide([Store.layer(":memory:"), LeaderNote.layerMemory, Cpu.layerIdle, Logger.layer([logger])])
    )
  })
})
