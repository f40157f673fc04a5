/** The tables of all features, and what they add to `SHOW RANGES` and `SHOW ROUTING`. */
import { Effect, Result, Schema } from "effect"

import { tableOf } from "../../core/featureTable.ts"
import type { Feature } from "../../Feature.ts"
import { eventKindsOf } from "../../runtime/events/AgentEvent.ts"
import { defineTable, type Range, type Route, type RowSource, type Table } from "../../tables/Table.ts"
import { runtimeTables } from "./runtimeTables.ts"

/** What the console can read. */
export interface Catalog {
  readonly tables: ReadonlyArray<Table>
  routing(key: string): RowSource<Route>
}

/** Two tables of one name are a defect. */
export const loadCatalog = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>) {
  const declared = yield* Effect.forEach(features, ({ name, tables }) =>
    Effect.promise(async () => ({ name, tables: [], ...(await tables?.(features)) }))
  )
  const ranges = rangesTable(combine(declared.flatMap((feature) => feature.ranges ?? [])))
  const all = [
    { name: "runtime", tables: [...runtimeTables(yield* eventKindsOf(features)).tables, ranges] },
    ...declared
  ]
  const byName = tableOf(all, "the SQL tables", ({ tables }) =>
    Object.fromEntries(tables.map((table) => [table.name, table]))
  )
  return {
    tables: Object.values(byName),
    routing: (key) => combine(declared.flatMap(({ routing }) => routing?.(key) ?? []))
  } satisfies Catalog
})

const rangesTable = (source: RowSource<Range>): Table =>
  defineTable({
    name: "ranges",
    comment: "Who serves what: consecutive slots and shards, and groups; also SHOW RANGES",
    fields: {
      kind: Schema.String,
      name: Schema.String,
      first: Schema.Natural,
      last: Schema.Natural,
      owner: Schema.String
    },
    columns: {
      kind: "group, shard or slot",
      name: "The group, the name of the shards, or valkey",
      first: { type: "integer", comment: "The first slot or shard; NULL for a group" },
      last: { type: "integer", comment: "The last slot or shard; NULL for a group" },
      owner: "The group's leader, the process, or the primary"
    },
    ...source
  })

/** The rows of all sources. One that fails is a warning, unless the others have no rows either. */
const combine = <Row>(sources: ReadonlyArray<RowSource<Row>>): RowSource<Row> => ({
  cachedMillis: Math.max(0, ...sources.map(({ cachedMillis = 0 }) => cachedMillis)),
  read: Effect.gen(function* () {
    const results = yield* Effect.forEach(sources, ({ read }) => Effect.result(read), {
      concurrency: "unbounded"
    })
    const found = results.filter(Result.isSuccess).map(({ success }) => success)
    const failures = results.filter(Result.isFailure).map(({ failure }) => failure)
    const rows = found.flatMap((part) => part.rows)
    if (rows.length === 0 && failures[0] !== undefined) return yield* failures[0]
    return {
      rows,
      warnings: [...found.flatMap(({ warnings = [] }) => warnings), ...failures.map(({ detail }) => detail)]
    }
  })
})
