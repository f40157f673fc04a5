/** The rows that the console has loaded, shared by its connections. A read level decides whether they are fresh enough. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { shortDuration } from "../../../core/shortDuration.ts"
import type { RowSource, Table } from "../../../tables/Table.ts"
import { tableFile } from "../core/tableFile.ts"

/** How fresh rows must be: they show what was true `stalenessMillis` before the statement began, or later. */
export interface Freshness {
  readonly beganMillis: number
  readonly stalenessMillis: number
}

/** A table as PostgreSQL reads it. */
export interface Loaded {
  readonly file: Buffer
  readonly warnings: ReadonlyArray<string>
}

interface Entry extends Loaded {
  readonly askedMillis: number
  /** The rows show everything that was true at this time. */
  readonly trueAtMillis: number
}

/** At the level `eventual`, rows are used this long before the agent is asked again. */
const eventualMillis = 10_000

/** Asks a source, after waiting until what the agent may have cached is fresh enough. */
export const readFresh = Effect.fnUntraced(function* <Row>(
  source: RowSource<Row>,
  { beganMillis, stalenessMillis }: Freshness
) {
  const { cachedMillis = 0, read, readLocal } = source
  const waitMillis = beganMillis - stalenessMillis + cachedMillis - (yield* monotonicMillis)
  if (waitMillis > 0) yield* Effect.sleep(waitMillis)
  const askedMillis = yield* monotonicMillis
  const isLocal = readLocal !== undefined && stalenessMillis === Infinity
  const { rows, warnings = [] } = yield* isLocal ? readLocal : read
  return { rows, warnings, askedMillis, trueAtMillis: isLocal ? -Infinity : askedMillis - cachedMillis }
})

export const makeTableCache = () => {
  let entries = new Map<Table, Entry>()
  const load = Effect.fnUntraced(function* (table: Table, freshness: Freshness) {
    // Rows that were asked for before a `forget` must not be kept after it.
    const current = entries
    const { rows, ...rest } = yield* readFresh(table, freshness)
    const entry: Entry = { ...rest, file: Buffer.from(tableFile(table.columns, rows)) }
    current.set(table, entry)
    return entry
  })
  const read = Effect.fnUntraced(function* (table: Table, freshness: Freshness) {
    const { beganMillis, stalenessMillis } = freshness
    const kept = entries.get(table)
    if (kept === undefined) return yield* load(table, freshness)
    if (stalenessMillis < Infinity)
      return kept.trueAtMillis > beganMillis - stalenessMillis ? kept : yield* load(table, freshness)
    const ageMillis = beganMillis - kept.askedMillis
    if (ageMillis < eventualMillis) return kept
    return yield* Effect.catchTag(load(table, freshness), "CliFailure", ({ detail }) =>
      Effect.succeed<Loaded>({
        file: kept.file,
        warnings: [`the rows are ${shortDuration(ageMillis)} old: ${detail}`]
      })
    )
  })
  return { read, forget: Effect.sync(() => void (entries = new Map())) }
}

export type TableCache = ReturnType<typeof makeTableCache>
