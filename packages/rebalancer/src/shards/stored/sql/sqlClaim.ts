/** A shard's claim in SQL, and the change of a kind's number of shards. */
import { Effect } from "effect"

import type { Ownership } from "../EntityRecords.ts"
import { lost, otherCluster, refused } from "../refusals.ts"
import type { Dialect, Step } from "./Dialect.ts"
import { format, type Tables } from "./tables.ts"

/** Returns the new epoch, or undefined if the kind is stored with another number of shards. */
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
    [`SELECT format, shards, cluster FROM ${kinds} WHERE kind = ?1 ${dialect.locking("shared")}`, kind],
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
  if (claimed !== undefined) return Number(claimed["epoch"])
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

/**
 * A key's former owner had another shard, so every fence of the kind is closed. Only the latest owner of any shard may
 * do that: a late claim with the old number must not change it back.
 */
export const reshard = (dialect: Dialect, tables: Tables, owner: Ownership) => {
  const { entities, fences, kinds } = tables
  const { kind, shards, token } = owner
  return dialect.atomically(
    Effect.gen(function* () {
      const [[stored] = [], newer = []] = yield* dialect.together([
        [`SELECT shards FROM ${kinds} WHERE kind = ?1 ${dialect.locking("alone")}`, kind],
        [`SELECT 1 FROM ${fences} WHERE kind = ?1 AND token > ?2 LIMIT 1`, kind, token]
      ])
      if (Number(stored?.["shards"]) !== shards) {
        if (newer.length > 0) return yield* lost(owner)
        yield* dialect.together([
          [`UPDATE ${kinds} SET shards = ?2 WHERE kind = ?1`, kind, shards],
          [`UPDATE ${fences} SET token = 0 WHERE kind = ?1`, kind],
          [`UPDATE ${entities} SET shard = hash % ?2 WHERE kind = ?1 AND alarm_at IS NOT NULL`, kind, shards]
        ])
      }
      return (yield* claimShard(dialect, tables, owner)) ?? (yield* lost(owner))
    })
  )
}
