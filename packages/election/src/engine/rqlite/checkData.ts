/** Has each node check its SQLite file, count its rows and sum up their values. The queries stay on that node, and add nothing to the log. */
import { Duration, Effect, Schema } from "effect"

import type { Checked } from "../raft/core/certificateFindings.ts"
import type { ClusterView, RunningMember } from "../raft/core/clusterView.ts"
import { readBytesMax } from "../raft/core/copyComparison.ts"
import type { Reason } from "../transferLeadership.ts"
import { type DataReading, judgeData } from "./core/judgeData.ts"
import type { RqliteState } from "./core/RqliteState.ts"
import type { StatusReading } from "./replies.ts"

/** What is asked of the node at an origin. */
export interface DataSource {
  /** The answer to `GET /db/query` with these parameters. */
  readonly query: (
    origin: string,
    parameters: string,
    timeout: Duration.Duration
  ) => Effect.Effect<string, Reason>
  readonly status: (origin: string, timeout: Duration.Duration) => Effect.Effect<StatusReading, Reason>
}

const pageBytes = 4096
const columnsQuery = `SELECT t.name, c.name FROM sqlite_master t, pragma_table_info(t.name) c
  WHERE t.type = 'table' AND t.rootpage > 0 AND t.name NOT GLOB 'sqlite_*' ORDER BY 1, 2`

/** The checksums of all columns share these amounts, and read at most twice as much. */
const [valuesMax, digitsMax] = [100_000, 2_000_000]

const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`

/** SQLite has no hash function, so this counts how often each hexadecimal digit occurs in the column's first values. */
const checksumOf = ([table = "", column = ""]: ReadonlyArray<string>, share: number) => {
  const values = `SELECT hex(substr(${quoted(column)}, 1, 200)) v FROM ${quoted(table)} NOT INDEXED LIMIT ${Math.ceil(valuesMax * share)}`
  const digits = `SELECT substr(group_concat(v), 1, ${Math.ceil(digitsMax * share)}) h FROM (${values})`
  return `(SELECT group_concat(length(replace(h, printf('%X', key), ''))) FROM (${digits}) CROSS JOIN json_each('[${Array.from({ length: 16 }, () => 0).join()}]')) c`
}

const decodeRows = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({
      results: Schema.NonEmptyArray(
        Schema.Struct({
          values: Schema.optionalKey(Schema.Array(Schema.Array(Schema.Unknown))),
          error: Schema.optionalKey(Schema.String)
        })
      )
    })
  )
)

/** Reads the nodes that are caught up. */
export const checkData = (
  source: DataSource,
  view: ClusterView<RqliteState>,
  timeout: Duration.Duration
): Effect.Effect<Checked> =>
  Effect.forEach(
    view.running.filter(({ state }) => state === "current"),
    (member) => readData(source, member, timeout),
    { concurrency: "unbounded" }
  ).pipe(Effect.map((readings) => judgeData(view, readings)))

const readData = (
  { query, status }: DataSource,
  { last, name, origin }: RunningMember<RqliteState>,
  timeout: Duration.Duration
): Effect.Effect<DataReading> => {
  /** Fails with SQLite's own words, if it gave any. */
  const select = (sql: string): Effect.Effect<ReadonlyArray<ReadonlyArray<string>>, string> =>
    query(
      origin,
      `level=none&db_timeout=${Math.ceil(Duration.toMillis(timeout))}ms&q=${encodeURIComponent(sql)}`,
      timeout
    ).pipe(
      Effect.flatMap(decodeRows),
      Effect.mapError(() => ""),
      Effect.flatMap(({ results: [{ error, values = [] }] }) =>
        error === undefined ? Effect.succeed(values.map((row) => row.map(String))) : Effect.fail(error)
      )
    )
  /** One value for each expression. Fails if a write came between. */
  const compute = Effect.fnUntraced(function* (expressions: ReadonlyArray<string>) {
    const [row = []] = expressions.length === 0 ? [] : yield* select(`SELECT ${expressions.join(", ")}`)
    const { health } = yield* status(origin, timeout)
    const hasRested = health.committed === last.log?.applied && health.fsmIndex === last.health?.fsmIndex
    return hasRested ? row : yield* Effect.fail("")
  })
  // Each step adds to the reading, so one that fails or is late loses nothing.
  let reading: DataReading = { name, isDamaged: undefined }
  const read = Effect.gen(function* () {
    const [[verdict = ""] = []] = yield* Effect.catchIf(
      select("PRAGMA quick_check(1)"),
      (error) => /malformed|not a database|I\/O error/.test(error),
      (error) => Effect.succeed([[error]])
    )
    // Full-text indexes are checked last, and a connection that only reads calls a sound one damaged after each write.
    const isDamaged = !/^ok$|^fts5:|inverted index for FTS5|unable to validate/.test(verdict)
    reading = { name, isDamaged, position: last.log?.applied }
    if (isDamaged) return
    const columns = yield* select(columnsQuery)
    const tables = [...new Set(columns.map(([table = ""]) => table))]
    const counts = yield* compute(tables.map((table) => `(SELECT count(*) FROM ${quoted(table)})`))
    const rows = new Map(tables.map((table, index) => [table, counts[index]]))
    reading = { ...reading, rows }
    // Equal counts give every node the same shares.
    const sizes = columns.map(([table = ""]) => Number(rows.get(table)))
    const total = sizes.reduce((sum, size) => sum + size, 1)
    const sums = yield* compute(
      columns.map((column, index) =>
        checksumOf(column, Math.max((sizes[index] ?? 0) / total, 1 / columns.length))
      )
    )
    const labels = columns.map(([table, column]) => `${table}.${column}`)
    reading = { ...reading, values: new Map(labels.map((label, index) => [label, sums[index]])) }
  })
  const isSmall =
    last.health !== undefined && (last.health.database?.usedPages ?? 0) * pageBytes <= readBytesMax
  return Effect.map(isSmall ? Effect.ignore(Effect.timeout(read, timeout)) : Effect.void, () => reading)
}
