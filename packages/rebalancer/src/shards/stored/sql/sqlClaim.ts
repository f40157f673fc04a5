/** A shard's claim in SQL, and the change of a kind's number of shards. */
import { Effect, Schema } from "effect"

import type { Ownership } from "../EntityRecords.ts"
import { lost, otherCluster, refused } from "../refusals.ts"
import type { Dialect, Step } from "./Dialect.ts"
import { format, type Tables } from "./tables.ts"

/** Returns the new epoch, or undefined if the kind is stored with another number of shards, or its deadlines are moving. */
export const claimShard = Effect.fnUntraced(function* (dialect: Dialect, { fences, kinds }: Tables, owner: Ownership) {
  const { cluster = null, kind, shard, shards, token } = owner
  const steps: ReadonlyArray<Step> = [
    [
      `INSERT INTO ${kinds} (kind, format, shards) SELECT ?1, ${format}, ?2
       WHERE NOT EXISTS (SELECT 1 FROM ${kinds} WHERE kind = ?1) ON CONFLICT (kind) DO NOTHING`,
      kind,
      shards
    ],
    [`UPDATE ${kinds} SET cluster = ?2 WHERE kind = ?1 AND cluster IS NULL AND CAST(?2 AS text) <> ''`, kind, cluster],
    [`SELECT format, shards, cluster, moving_from FROM ${kinds} WHERE kind = ?1 ${dialect.locking("shared")}`, kind],
    ...dialect.lock("alone", kind, shard),
    [
      `INSERT INTO ${fences} AS fence (kind, shard, token, epoch) SELECT kind, ?2, ?3, 1 FROM ${kinds}
       WHERE kind = ?1 AND format = ${format} AND shards = ?4 AND coalesce(cluster = ?5, true)
       ON CONFLICT (kind, shard) DO UPDATE SET token = excluded.token, epoch = fence.epoch + 1
       WHERE fence.token <= excluded.token RETURNING epoch`,
      kind,
      shard,
      token,
      shards,
      cluster
    ]
  ]
  const results = yield* dialect.together(steps)
  const [stored = {}] = results[2] ?? []
  const [claimed] = results.at(-1) ?? []
  if (claimed !== undefined) return stored["moving_from"] === null ? Number(claimed["epoch"]) : undefined
  if (Number(stored["format"]) !== format)
    return yield* refused(
      `${kind} is stored in format ${String(stored["format"])}, and this release of Coterie knows only ${format}; upgrade it`
    )
  if (cluster !== null && stored["cluster"] !== cluster)
    return yield* otherCluster(
      kind,
      String(stored["cluster"]),
      'see "Several clusters" in docs/reference/stored-state.md'
    )
  return Number(stored["shards"]) === shards ? yield* lost(owner) : undefined
})

/** A place in the index of deadlines. The kind's `moving_from` has the place up to which they have moved. */
const Place = Schema.fromJsonString(Schema.Tuple([Schema.Finite, Schema.Finite, Schema.String]))
const decodePlace = Schema.decodeUnknownSync(Place)
const encodePlace = Schema.encodeSync(Place)

/** Gives the next deadlines their new shards. Returns where to go on, or null after the last ones. */
const moveDeadlines = Effect.fnUntraced(function* (
  { rowsAtOnce, together }: Dialect,
  { entities }: Tables,
  { kind, shards }: Ownership,
  from: typeof Place.Type
) {
  const rest = "kind = ?1 AND alarm_at IS NOT NULL AND (shard, alarm_at, key) > (?2, ?3, ?4)"
  const select = `SELECT shard, alarm_at, key FROM ${entities} WHERE ${rest} ORDER BY shard, alarm_at, key LIMIT 1 OFFSET ?5`
  const [[last] = []] = rowsAtOnce === undefined ? [] : yield* together([[select, kind, ...from, rowsAtOnce - 1]])
  const to = last && ([Number(last["shard"]), Number(last["alarm_at"]), String(last["key"])] as const)
  const update = `UPDATE ${entities} SET shard = hash % ?5 WHERE ${rest} AND shard <> hash % ?5`
  yield* together([
    to === undefined
      ? [update, kind, ...from, shards]
      : [`${update} AND (shard, alarm_at, key) <= (?6, ?7, ?8)`, kind, ...from, shards, ...to]
  ])
  return to === undefined ? null : encodePlace(to)
})

/** Between two transactions, timers fire and other processes write. */
const pauseMillis = 10

/**
 * A key's former owner had another shard, so every fence of the kind is closed. Only the latest owner of any shard may
 * do that: a late claim with the old number must not change it back. Any owner with the new number goes on with the
 * deadlines, and none gets an epoch before they have all moved.
 */
export const reshard = (dialect: Dialect, tables: Tables, owner: Ownership) => {
  const { fences, kinds } = tables
  const { kind, shards, token } = owner
  const step = Effect.gen(function* () {
    const [[stored] = [], newer = []] = yield* dialect.together([
      [`SELECT shards, moving_from FROM ${kinds} WHERE kind = ?1 ${dialect.locking("alone")}`, kind],
      [`SELECT 1 FROM ${fences} WHERE kind = ?1 AND token > ?2 LIMIT 1`, kind, token]
    ])
    const isNew = Number(stored?.["shards"]) !== shards
    if (isNew && newer.length > 0) return yield* lost(owner)
    if (isNew) yield* dialect.together([[`UPDATE ${fences} SET token = 0 WHERE kind = ?1`, kind]])
    if (isNew || stored?.["moving_from"] !== null) {
      const from = isNew ? ([-1, 0, ""] as const) : decodePlace(stored?.["moving_from"])
      const next = yield* moveDeadlines(dialect, tables, owner, from)
      yield* dialect.together([
        [`UPDATE ${kinds} SET shards = ?2, moving_from = ?3 WHERE kind = ?1`, kind, shards, next]
      ])
    }
    return yield* claimShard(dialect, tables, owner)
  })
  return Effect.gen(function* () {
    for (;;) {
      const epoch = yield* dialect.atomically(step)
      if (epoch !== undefined) return epoch
      yield* Effect.sleep(pauseMillis)
    }
  })
}
