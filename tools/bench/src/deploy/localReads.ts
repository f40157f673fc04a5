/** Reads at a copy in the caller's own process, through `runShards`, while the copies follow PostgreSQL. */
import { setImmediate as nextTurn } from "node:timers/promises"

import { runShards } from "@coterie/rebalancer/runShards"
import { startPostgres } from "@coterie/tools-engines"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { Effect } from "effect"

import type { LocalReads } from "./core/missedGoals.ts"
import { connectCounters, createCounters } from "./counters.ts"
import { counterState } from "./counterState.ts"

const shards = 30
const keys = Array.from({ length: 1000 }, (_, index) => `key-${index}`)

const readsPerSecond = async (read: (key: string) => Promise<unknown>): Promise<number> => {
  const start = performance.now()
  let count = 0
  while (performance.now() - start < 1000) {
    for (const key of keys) await read(key)
    count += keys.length
    // Promises alone would starve the catch-ups and the leases.
    await nextTurn()
  }
  return (1000 * count) / (performance.now() - start)
}

const measure = async (database: string): Promise<LocalReads> => {
  const counters = connectCounters({ database, loadMillis: 0 })
  const service = await runShards({
    name: "counters",
    shards,
    store: database,
    host: "127.0.0.1",
    state: counterState(counters),
    run: () => {}
  })
  try {
    await service.ready()
    const byKey = new Map(keys.map((key) => [key, 0]))
    const bounded: Array<number> = []
    const plain: Array<number> = []
    for (let round = 0; round < 5; round++) {
      bounded.push(await readsPerSecond((key) => service.read(key, null, { level: "bounded_staleness:2" })))
      plain.push(await readsPerSecond((key) => Promise.resolve(byKey.get(key))))
    }
    return { bounded: percentile(bounded, 0.5), plain: percentile(plain, 0.5) }
  } finally {
    await service.stop()
    await counters.close()
  }
}

/** The medians of five rounds of a second. */
export const localReads = Effect.gen(function* () {
  const postgres = yield* startPostgres()
  yield* postgres.query(createCounters(shards))
  return yield* Effect.promise(() => measure(postgres.url))
}).pipe(Effect.scoped)
