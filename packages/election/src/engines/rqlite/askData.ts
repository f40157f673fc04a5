/**
 * Has each node check its SQLite file, count its rows and sum up their values. The queries stay on that node, and add
 * nothing to the log.
 */
import { createHmac, randomBytes } from "node:crypto"

import { Duration, Effect, Fiber, Predicate, Schedule, Schema } from "effect"

import type { ClusterView, RunningMember } from "../raft/core/view/ClusterView.ts"
import type { Reason } from "../transferLeadership.ts"
import { computedAmong } from "./core/computedColumns.ts"
import { isSmall } from "./core/divergence.ts"
import { type PageVerdict, pageVerdict } from "./core/pageCheck.ts"
import type { StatusReading } from "./replies.ts"
import type { DataReading, RqliteState } from "./RqliteSurvey.ts"

/** What is asked of the node at an origin. */
export interface DataSource {
  /** The answer to `GET /db/query` with these parameters. */
  readonly query: (origin: string, parameters: string, timeout: Duration.Duration) => Effect.Effect<string, Reason>
  readonly status: (origin: string, timeout: Duration.Duration) => Effect.Effect<StatusReading, Reason>
}

const quickCheck = "PRAGMA quick_check(1)"

/** Each column, with its default, the triggers that name its table, and that table's kind: see `computedColumns.ts`. */
const columnsQuery = `SELECT t.name, c.name, c.dflt_value, (SELECT group_concat(g.sql, ' ') FROM sqlite_master g
    WHERE g.type = 'trigger' AND instr(lower(g.sql), lower(t.name))),
    CASE WHEN EXISTS (SELECT 1 FROM sqlite_master v WHERE v.type = 'table' AND v.rootpage = 0 AND instr(t.name, v.name || '_') = 1
      AND instr(',config,content,data,docsize,idx,node,parent,rowid,segdir,segments,stat,', ',' || substr(t.name, length(v.name) + 2) || ',')) THEN 'index'
    WHEN c.pk > 0 AND t.sql LIKE '%without%rowid%' THEN 'sortKey' END
  FROM sqlite_master t, pragma_table_info(t.name) c
  WHERE t.type = 'table' AND t.rootpage > 0 AND t.name NOT GLOB 'sqlite_*' ORDER BY 1, 2`

/** The checksums of all columns share these amounts, and read at most twice as much. */
const valuesMax = 100_000
const digitsMax = 2_000_000

const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`

/** SQLite has no hash function, so this counts how often each hexadecimal digit occurs in the column's first values. */
const checksumOf = ([table = "", column = ""]: ReadonlyArray<string>, share: number) => {
  const values = `SELECT hex(substr(${quoted(column)}, 1, 200)) v FROM ${quoted(table)} NOT INDEXED LIMIT ${Math.ceil(valuesMax * share)}`
  const digits = `SELECT substr(group_concat(v), 1, ${Math.ceil(digitsMax * share)}) h FROM (${values})`
  return `(SELECT group_concat(length(replace(h, printf('%X', key), ''))) FROM (${digits}) CROSS JOIN json_each('[${Array.from({ length: 16 }, () => 0).join()}]')) c`
}

type Rows = ReadonlyArray<ReadonlyArray<string>>

const nameOf = ([table, column]: ReadonlyArray<string>): string => `${table}.${column}`

/** An expression for each table. */
const countsOf = (columns: Rows): ReadonlyMap<string, string> =>
  new Map(columns.map(([table = ""]) => [table, `(SELECT count(*) FROM ${quoted(table)})`]))

/** An expression for each `table.column`. A larger table gets a larger share. */
const checksumsOf = (columns: Rows, rows: Digests): ReadonlyMap<string, string> => {
  const sizeOf = ([table = ""]: ReadonlyArray<string>) => Number(rows.get(table))
  const total = columns.reduce((sum, column) => sum + sizeOf(column), 1)
  return new Map(
    columns.map((column) => [nameOf(column), checksumOf(column, Math.max(sizeOf(column) / total, 1 / columns.length))])
  )
}

/** An expression for each `table.column`, which is 1 if one of its first values has the form of `CURRENT_TIMESTAMP`. */
const timestampsOf = (columns: Rows): ReadonlyMap<string, string> =>
  new Map(
    columns.map(([table = "", column = ""]) => [
      nameOf([table, column]),
      `(SELECT max(v GLOB '[0-9][0-9][0-9][0-9]-??-?? ??:??:??') FROM (SELECT ${quoted(column)} v FROM ${quoted(table)} LIMIT 1000))`
    ])
  )

/** The columns for which some nodes have different checksums. */
const differing = (columns: Rows, checksums: ReadonlyArray<Digests>): Rows =>
  columns.filter((column) => new Set(checksums.map((ofNode) => ofNode.get(nameOf(column)))).size > 1)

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

type Node = RunningMember<RqliteState>
type Digests = ReadonlyMap<string, string>

/** Reads the nodes that are caught up. */
export const askData = Effect.fnUntraced(function* (
  source: DataSource,
  view: ClusterView<RqliteState>,
  timeout: Duration.Duration,
  isFileDamaged?: (member: string) => Effect.Effect<boolean | undefined>
): Effect.fn.Return<ReadonlyArray<DataReading>> {
  const nodes = view.running.filter(({ state }) => state === "current")
  const status = ({ origin }: Node) => source.status(origin, timeout)
  // Each step adds to these, so one that fails or is late loses nothing.
  const verdicts = new Map<Node, PageVerdict>()
  const refusing = new Set<Node>()
  const select = (node: Node, sql: string) =>
    Effect.tapError(selectOn(source, node, sql, timeout), (error) =>
      Effect.sync(() => {
        if (sql === quickCheck && error === "not authorized") refusing.add(node)
        else if (refusing.has(node) && pageVerdict({ error }) === "brokenPages") verdicts.set(node, "brokenPages")
      })
    )
  const compute = (node: Node, expressions: ReadonlyMap<string, string>): Effect.Effect<Digests, string> =>
    Effect.map(
      expressions.size === 0 ? Effect.succeed([]) : select(node, `SELECT ${[...expressions.values()].join(", ")}`),
      ([row = []]) => new Map([...expressions.keys()].map((key, index) => [key, row[index] ?? ""]))
    )
  let counted: ReadonlyMap<Node, { readonly columns: Rows; readonly rows: Digests }> | undefined
  let computed: ReturnType<typeof computedAmong> | undefined
  let summed: ReadonlyMap<Node, Digests> | undefined
  const checkPages = (node: Node) =>
    verdictOf(select(node, quickCheck)).pipe(
      Effect.map((verdict) => verdicts.set(node, verdict)),
      // A node that hangs must leave time to compare the others.
      Effect.timeout(Duration.times(timeout, 0.8)),
      Effect.ignore
    )
  const askHost = Effect.fnUntraced(function* (node: Node) {
    const isDamaged = yield* isFileDamaged?.(node.name) ?? Effect.undefined
    if (isDamaged !== undefined && verdicts.get(node) !== "brokenPages")
      verdicts.set(node, isDamaged ? "brokenPages" : "sound")
  })
  const compare = Effect.gen(function* () {
    const sound = nodes.filter((node) => !(isDamagedAmong(verdicts, node) ?? !refusing.has(node)))
    counted = yield* atOnePosition(sound, status, (node) =>
      Effect.flatMap(select(node, columnsQuery), (columns) => {
        computed = computedAmong(columns)
        return Effect.map(compute(node, countsOf(columns)), (rows) => ({ columns, rows }))
      })
    )
    const [first] = counted
    if (first === undefined) return
    const [asked, { columns, rows }] = first
    const sums = yield* atOnePosition(sound, status, (node) => compute(node, checksumsOf(columns, rows)))
    summed = sums
    // The schema does not show a client that sends `CURRENT_TIMESTAMP` in its statements.
    const timestamps = yield* compute(asked, timestampsOf(differing(columns, [...sums.values()])))
    computed = computedAmong(columns, (name) => timestamps.get(name) === "1")
  })
  const read = Effect.gen(function* () {
    yield* Effect.forEach(nodes.filter(isSmall), checkPages, { concurrency: "unbounded" })
    const hosts = yield* Effect.forkChild(Effect.forEach(refusing, askHost, { concurrency: "unbounded" }))
    // A query may have met damage, and the other nodes can still be compared.
    const hasNewDamage = () => [...refusing].some((node) => verdicts.get(node) === "brokenPages")
    yield* Effect.ignore(Effect.retry(compare, { while: hasNewDamage, times: 1 }))
    yield* Fiber.join(hosts)
  })
  yield* Effect.ignore(Effect.timeout(read, timeout))
  const key = randomBytes(16)
  return nodes.map((node) => {
    const checksums = summed?.get(node)
    return {
      name: node.name,
      isDamaged: isDamagedAmong(verdicts, node),
      refusesCheck: refusing.has(node) ? true : undefined,
      rows: counted?.get(node)?.rows,
      computed: computed?.computed,
      derived: computed?.derived,
      random: computed?.random,
      values: checksums && concealed(checksums, key)
    }
  })
})

/** The checksum of a few short values would give them away in a recording. The key is thrown away. */
const concealed = (checksums: Digests, key: Buffer): Digests =>
  new Map(
    [...checksums].map(([column, checksum]) => [
      column,
      createHmac("sha256", key).update(checksum).digest("hex").slice(0, 12)
    ])
  )

/** Fails with SQLite's own words, if it gave any. */
const selectOn = (
  { query }: DataSource,
  { origin }: Node,
  sql: string,
  timeout: Duration.Duration
): Effect.Effect<Rows, string> =>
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

const verdictOf = (check: Effect.Effect<Rows, string>): Effect.Effect<PageVerdict> =>
  Effect.match(check, {
    onSuccess: (rows) => (rows[0]?.[0] === undefined ? "unchecked" : pageVerdict({ row: rows[0][0] })),
    onFailure: (error) => pageVerdict({ error })
  })

const hasPassed = (verdict: PageVerdict | undefined) => verdict === "sound" || verdict === "content"

/** Undefined if the check proves nothing. A schema that no node can parse is the tenant's doing. */
const isDamagedAmong = (verdicts: ReadonlyMap<Node, PageVerdict>, node: Node): boolean | undefined => {
  const verdict = verdicts.get(node)
  if (verdict === "brokenPages" || (verdict === "schema" && [...verdicts.values()].some(hasPassed))) return true
  return hasPassed(verdict) ? false : undefined
}

/** Limits the load on a cluster whose writes leave no gap. */
const attempts = { schedule: Schedule.spaced("15 millis"), times: 15 }

/**
 * Reads several nodes at the same position of the log. rqlite has no such query, so each read must fall between two
 * writes. Returns what `read` gives for each node. The nodes may reach that position at different times. Fails if they
 * share none.
 */
export const atOnePosition = <Node, A, E>(
  nodes: ReadonlyArray<Node>,
  status: (node: Node) => Effect.Effect<StatusReading, E>,
  read: (node: Node) => Effect.Effect<A, string>
): Effect.Effect<ReadonlyMap<Node, A>, E | string> =>
  Effect.suspend(() => {
    const byPosition = new Map<number, Map<Node, A>>()
    const sample = Effect.fnUntraced(function* (node: Node) {
      const before = yield* status(node)
      const { committed, fsmIndex, fsmPending } = before.health
      const found = byPosition.get(committed) ?? new Map<Node, A>()
      byPosition.set(committed, found)
      if (found.has(node) || fsmPending > 0 || before.status.applied !== committed) return undefined
      const value = yield* read(node)
      const { health: after } = yield* status(node)
      if (after.committed === committed && after.fsmIndex === fsmIndex) found.set(node, value)
      return found.size === nodes.length ? found : undefined
    })
    const untilShared = (node: Node) =>
      sample(node).pipe(
        Effect.repeat({ ...attempts, until: (found) => found !== undefined }),
        Effect.filterOrFail(Predicate.isNotUndefined, () => "")
      )
    return nodes.length === 0 ? Effect.succeed(new Map()) : Effect.raceAll(nodes.map(untilShared))
  })
