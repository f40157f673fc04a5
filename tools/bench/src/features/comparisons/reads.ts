/** Bounded reads: at a replica of rqlite, from a cache of that replica, and at a copy of a shard's state. */
import { strictEqual } from "node:assert"
import { join } from "node:path"

import { openReads, Reads, type ReadTarget } from "@coterie/locality"
import { ShardKind } from "@coterie/rebalancer"
import { runShards } from "@coterie/rebalancer/runShards"
import { askWith, rqliteClient, startRqliteCluster } from "@coterie/tools-engines"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Cache, Context, Effect, Layer, Schema } from "effect"

import { drawText } from "../../harness/drawText.ts"
import { onCluster } from "../../harness/onCluster.ts"
import type { Comparison, Feature, Input, Sample } from "../Comparison.ts"
import { scopedHandle } from "../scopedHandle.ts"
import { timeOften } from "../timing.ts"

const level = "bounded_staleness:60"
const tableRows = 1000

const startRqlite = Effect.gen(function* () {
  const url = (yield* startRqliteCluster({ voters: 1 })).nodes[0]?.url ?? ""
  const draw = drawFrom(1)
  const inserts = Array.from(
    { length: tableRows },
    (_, id) => ["INSERT INTO notes VALUES(?, ?)", id, drawText(draw, 12)] as const
  )
  const create = "CREATE TABLE notes(id INTEGER PRIMARY KEY, note TEXT)"
  yield* Effect.promise(() => rqliteClient(askWith()).sql(url, "execute?transaction", create, ...inserts))
  return url
})

/** Draws a query of `size` rows, and returns a function that sends it. */
const drawQuery = ({ seed, size }: Input) => {
  const sql = `SELECT * FROM notes WHERE id >= ${drawFrom(seed).below(tableRows - size)} LIMIT ${size}`
  return async ({ level, url }: Pick<ReadTarget, "level" | "url">): Promise<void> => {
    const response = await fetch(`${url}/db/query?level=${level}&q=${encodeURIComponent(sql)}`)
    const { results } = (await response.json()) as { results: [{ values: ReadonlyArray<unknown> }] }
    strictEqual(results[0].values.length, size)
  }
}

const drawKeys = ({ seed, size }: Input): ReadonlyArray<string> => {
  const { below } = drawFrom(seed)
  return Array.from({ length: size }, () => `user-${below(2 ** 32).toString(16)}`)
}

/** Reads all keys at once, which fills a cache. Then times reading them again, one after the other. */
const rereadEffects =
  (get: (key: string) => Effect.Effect<unknown, unknown>): Sample =>
  (input) => {
    const keys = drawKeys(input)
    const fill = Effect.forEach(keys, get, { concurrency: "unbounded" })
    return Effect.andThen(fill, timeOften(Effect.forEach(keys, get, { discard: true })))
  }

const rereadPromises =
  (get: (key: string) => Promise<unknown>): Sample =>
  (input) => {
    const keys = drawKeys(input)
    const fill = Effect.promise(() => Promise.all(keys.map((key) => get(key))))
    const readAll = Effect.promise(async () => {
      for (const key of keys) await get(key)
    })
    return Effect.andThen(fill, timeOften(readAll))
  }

const valueOf = (key: string): number => key.length
const load = (key: string) => Effect.succeed(valueOf(key))

/** The least that a bounded read from memory must do. */
const timedMap: Comparison["peer"] = {
  name: "an async `Map` whose entries expire",
  sample: (input) => {
    const entries = new Map<string, { readonly value: number; readonly untilMillis: number }>()
    return rereadPromises(async (key) => {
      const entry = entries.get(key)
      if (entry !== undefined && performance.now() < entry.untilMillis) return entry.value
      return entries.set(key, { value: valueOf(key), untilMillis: performance.now() + 60_000 })
    })(input)
  }
}

const startShards = Effect.gen(function* () {
  const folder = yield* tempDirectory("reads")
  const space = { name: "bench", shards: 30 } as const
  const functions = yield* scopedHandle(() =>
    runShards({
      ...space,
      store: `sqlite:${join(folder, "functions.db")}`,
      state: { open: () => null, catchUp: () => 0, read: (_, { key }) => valueOf(key) },
      run: () => {}
    })
  )
  yield* Effect.promise(() => functions.ready())
  const Kind = ShardKind.make({ ...space, read: { request: Schema.Null, reply: Schema.Int } })
  const layer = Kind.layer({
    state: { open: () => Effect.void, catchUp: () => Effect.succeed(0), read: (_, { key }) => valueOf(key) },
    run: () => Effect.void
  })
  const kind = Context.get(yield* Layer.build(onCluster(layer, folder)), Kind)
  yield* kind.ready
  return {
    "async: `runShards`": rereadPromises((key) => functions.read(key, null, { level })),
    "Effect: `ShardKind`": rereadEffects((key) => kind.read(key, null, { level }))
  }
})

export const feature: Feature = Effect.gen(function* () {
  const url = yield* startRqlite
  const store = `rqlite:${url}`
  const functions = yield* Effect.acquireDisposable(Effect.promise(() => openReads({ store })))
  const reads = Context.get(yield* Layer.build(Reads.layer({ store })), Reads)
  const shards = yield* startShards
  return {
    replica: {
      task: "time of a bounded read of N rows at rqlite",
      size: 10,
      ours: {
        "async: `openReads`": (input) => {
          const query = drawQuery(input)
          return timeOften(Effect.promise(() => functions.run(level, query)))
        },
        "Effect: `Reads`": (input) => {
          const query = drawQuery(input)
          return timeOften(reads.run(level, (target) => Effect.promise(() => query(target))))
        }
      },
      peer: {
        name: "the same local read without a bound",
        sample: (input) => {
          const query = drawQuery(input)
          return timeOften(Effect.promise(() => query({ level: "none", url })))
        }
      }
    },
    cache: {
      task: "time to get N cached keys",
      size: 100,
      ours: {
        "async: `openReads`": (input) => rereadPromises(functions.cache({ level, load: valueOf }).get)(input),
        "Effect: `Reads`": (input) =>
          Effect.flatMap(reads.cache({ level, load }), (cache) => rereadEffects((key) => cache.get(key))(input))
      },
      peer: {
        name: "Effect's `Cache` with a time to live",
        sample: (input) =>
          Effect.flatMap(Cache.make({ capacity: 10_000, lookup: load, timeToLive: "1 minute" }), (cache) =>
            rereadEffects((key) => Cache.get(cache, key))(input)
          )
      }
    },
    state: { task: "time to read N keys at local shards", size: 1000, ours: shards, peer: timedMap }
  }
})
