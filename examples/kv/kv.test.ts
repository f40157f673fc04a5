/** Tests the service on a cluster in one process. Run it with `node --test`. */
import assert from "node:assert/strict"
import { test } from "node:test"

import { LeaderNote } from "@coterie/election"
import { TestCluster } from "@coterie/election/testing"
import { Reachability } from "@coterie/membership"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import { balance } from "./balance.ts"
import { Cpu } from "./Cpu.ts"
import { Router } from "./Router.ts"
import { service } from "./service.ts"
import { shards, Store } from "./Store.ts"

const node = balance.pipe(Layer.provideMerge(service("10 seconds")), Layer.provide(Reachability.layer()))
const shared = Layer.mergeAll(Store.layer(":memory:"), LeaderNote.layerMemory, Cpu.layerIdle)
const keys = Array.from({ length: 24 }, (_, index) => `key-${index}`)
const putAll = (value: string) =>
  Router.use(({ put }) => Effect.forEach(keys, (key) => put(key, value), { concurrency: "unbounded" }))
const getAll = Router.use(({ get }) => Effect.forEach(keys, get))

const scenario = Effect.gen(function* () {
  const store = yield* Store
  const cluster = yield* TestCluster.make({ layer: () => node })
  const owners = Effect.sync(() => [...new Set(shards.map(store.ownerOf))].toSorted().join())
  const untilOwnersAre = (expected: string) => cluster.until(Effect.map(owners, (ids) => ids === expected))

  yield* untilOwnersAre("a,b,c")
  yield* cluster.run("a", putAll("old"))

  yield* cluster.partition(["a"])
  yield* untilOwnersAre("b,c")
  yield* cluster.run("b", putAll("new"))
  // Node a still takes itself for an owner. None of its writes may get through.
  yield* cluster.run("a", putAll("stale").pipe(Effect.timeout("2 seconds"), Effect.ignore))
  yield* cluster.heal

  yield* cluster.crash("b")
  yield* untilOwnersAre("a,c")
  for (const { value } of yield* cluster.run("a", getAll)) assert.equal(value, "new")
})

await test("every key keeps its value through a partition and a crash", () =>
  scenario.pipe(
    Effect.scoped,
    Effect.provide([shared, TestClock.layer(), Logger.layer([])]),
    Effect.runPromise
  ))
