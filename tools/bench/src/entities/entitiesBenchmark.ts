/** Stored entities on one PostgreSQL: their updates beside a hand-written fence, and the cost of loading deadlines. */
import { performance } from "node:perf_hooks"

import { EntityStore } from "@coterie/rebalancer"
import { type Postgres, startPostgres } from "@coterie/tools-engines"
import { markdownTable, whole } from "@coterie/tools-trials/harness/table"
import { PgClient } from "@effect/sql-pg"
import { Clock, Deferred, Effect, Layer, Redacted } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { median } from "../harness/median.ts"
import { ownCounters, shards, storeCounters, storedCounters } from "./counters.ts"
import { createTables, handFence } from "./handWritten.ts"

const concurrency = 64
const deadlineCounts = [30_000, 300_000] as const
const goals = { updatesLeast: 2, growthMost: 12 }

type Add = (key: string) => Effect.Effect<void, unknown>

/** Each key has one update in progress. */
const updatesPerSecond = Effect.fnUntraced(function* (add: Add, keys: number, millis: number) {
  const startMillis = performance.now()
  let count = 0
  const work = (key: string) =>
    Effect.repeat(
      Effect.map(add(key), () => count++),
      { while: () => performance.now() < startMillis + millis }
    )
  const names = Array.from({ length: keys }, (_, index) => `k${index}`)
  yield* Effect.forEach(names, work, { concurrency: keys })
  return (1000 * count) / (performance.now() - startMillis)
})

/** The measurements take turns, and the first round warms up. */
const medians = <R>(rounds: number, measurements: ReadonlyArray<Effect.Effect<number, unknown, R>>) =>
  Effect.map(Effect.replicateEffect(Effect.all(measurements), rounds + 1), ([, ...all]) =>
    measurements.map((_, index) => median(all.flatMap((round) => round[index] ?? [])))
  )

const measureUpdates = Effect.fnUntraced(function* (rounds: number, millis: number) {
  yield* createTables
  const adds = [yield* storedCounters("stored"), yield* ownCounters("own", handFence)].map(({ add }) => add)
  const all = [concurrency, 1].flatMap((keys) => adds.map((add) => updatesPerSecond(add, keys, millis)))
  const [together = 0, ownTogether = 0, single = 0, ownSingle = 0] = yield* medians(rounds, all)
  return { stored: { together, single }, own: { together: ownTogether, single: ownSingle } }
}, Effect.scoped)

/** The time from the start of a kind until its shards have read all deadlines. None of them is due yet. */
const loadMillis = Effect.fnUntraced(function* (count: number) {
  const store = yield* EntityStore
  const isLoaded = yield* Deferred.make<void>()
  let left = count
  const counting = EntityStore.of({
    ...store,
    deadlines: (owner, page) =>
      Effect.tap(store.deadlines(owner, page), ({ length }) =>
        (left -= length) === 0 ? Deferred.succeed(isLoaded, undefined) : Effect.void
      )
  })
  const startMillis = performance.now()
  yield* Effect.provideService(storedCounters(`due${count}`), EntityStore, counting)
  yield* Effect.timeout(Deferred.await(isLoaded), "2 minutes")
  return performance.now() - startMillis
}, Effect.scoped)

const measureLoads = Effect.fnUntraced(function* (server: Postgres, rounds: number) {
  const alarmAt = (yield* Clock.currentTimeMillis) + 540_000
  for (const count of deadlineCounts) yield* storeCounters(`due${count}`, count, (index) => alarmAt + (index % 50_000))
  yield* server.query("ANALYZE")
  return yield* medians(rounds, deadlineCounts.map(loadMillis))
})

const measure = Effect.fnUntraced(function* (rounds: number, seconds: number) {
  const server = yield* startPostgres({ extraArguments: ["--fsync=on"] })
  const database = yield* Layer.build(
    Layer.provideMerge(EntityStore.layerSql, PgClient.layer({ url: Redacted.make(server.url) }))
  )
  const all = { updates: measureUpdates(rounds, 1000 * seconds), loadMillis: measureLoads(server, rounds) }
  return yield* Effect.provideContext(Effect.all(all), database)
}, Effect.scoped)

export const entitiesBenchmark = async (rounds: number, seconds: number): Promise<BenchmarkReport> => {
  const data = await Effect.runPromise(measure(rounds, seconds))
  const { own, stored } = data.updates
  const [few = 0, many = 0] = data.loadMillis
  const gain = `stored entities make ${(stored.together / own.together).toFixed(1)} times the updates`
  const growth = `ten times the deadlines take ${(many / few).toFixed(1)} times as long`
  const tables = [
    markdownTable(
      ["system", `updates/s, ${concurrency} keys at a time`, "updates/s, one at a time"],
      [
        ["`EntityState`", whole(stored.together), whole(stored.single)],
        ["a hand-written fence", whole(own.together), whole(own.single)]
      ]
    ),
    markdownTable(
      ["deadlines", `load in ${shards} shards`],
      deadlineCounts.map((count, index) => [whole(count), `${whole(data.loadMillis[index] ?? 0)} ms`])
    ),
    `With ${concurrency} keys, ${gain}; ${growth}.`
  ]
  const broken = [
    ...(stored.together >= goals.updatesLeast * own.together ? [] : [`${gain}, at least ${goals.updatesLeast}`]),
    ...(many <= goals.growthMost * few ? [] : [`${growth}, at most ${goals.growthMost}`])
  ]
  return { tables, data, broken }
}
