/**
 * A PostgreSQL database as a resource for `fenced`. Only the leader can write, because the database itself rejects
 * deposed leaders.
 *
 * It works with the fencing tokens of any election. A leader that stalls in the middle of a write blocks the next
 * leader for `timeout`; then the server ends its transaction.
 */
import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Effect, Schema, Semaphore } from "effect"
import { escapeIdentifier, type Pool, type PoolClient } from "pg"

import { leaseTable, type SqlStatement } from "../stores/leaseSql.ts"
import { isCreatedMeanwhile, stateOf } from "../stores/postgres/postgresStates.ts"
import type { FencedResource } from "./fenced.ts"
import { attempt, makeTransact, resource } from "./postgresTransaction.ts"
import { createFence, createFenceTable, ElectionName, type FenceFailed, makeSqlFence } from "./sqlFence.ts"

export { FenceFailed } from "./sqlFence.ts"

/** The second argument of `postgresFence(pool, options)` in `@coterie/election/fence/postgres`. */
export const PostgresFenceOptions = Schema.Struct({
  /**
   * The name of the election whose tokens count. Choose a new name when you move from a store to voters or to etcd,
   * because the tokens fall then. Default `leader`.
   */
  election: ElectionName,
  /** The schema of the table `coterie_fence`, and of the election's lease when it is in this database. Default `public`. */
  schema: Schema.optionalKey(Schema.NonEmptyString.check(Schema.isMaxLength(63))),
  /**
   * How long a write waits for another one. PostgreSQL also rolls back a write that pauses this long between two
   * statements. Default 5 s.
   */
  timeout: duration("5 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** A PostgreSQL database that accepts writes only from the leader. */
export interface PostgresFence extends FencedResource<FenceFailed> {
  /**
   * Runs statements in the transaction of the enclosing `fenced` write. They must not begin or end a transaction. A
   * failed statement fails the whole write, even if you catch its error, unless you roll back to a savepoint. Once the
   * transaction has ended, `query` throws.
   */
  use<A>(statements: (client: PoolClient) => Promise<A>): Effect.Effect<A, FenceFailed>
}

/** The first row that a statement finds. */
const query = (client: Pick<PoolClient, "query">, { parameters, sql }: SqlStatement) =>
  Effect.map(
    attempt(() => client.query<Readonly<Record<string, unknown>>>(sql.replaceAll(/\?(\d)/g, "$$$1"), [...parameters])),
    ({ rows: [row] }) => row
  )

/**
 * Guards the database behind a `pg` pool, which may serve other work too: `fenced(yield* postgresFence(pool))(token,
 * write)`. Creates the table `coterie_fence` if it is missing. An invalid option is a defect (`OptionInvalid`).
 */
export const postgresFence = Effect.fn("postgresFence")(function* (
  pool: Pool,
  options: (typeof PostgresFenceOptions)["~type.make.in"] = {}
): Effect.fn.Return<PostgresFence, FenceFailed> {
  const { election, schema, timeout } = yield* checkOptions("fence/postgres", PostgresFenceOptions, options)
  const mutex = yield* Semaphore.make(1)
  const table = `${escapeIdentifier(schema ?? "public")}.coterie_fence`
  const transact = makeTransact(pool, timeout)
  // A user who may not create tables may still use one that is there.
  const found = yield* query(pool, { sql: "SELECT to_regclass(?1) AS found", parameters: [table] })
  if (found?.["found"] === null) {
    yield* query(pool, { sql: createFenceTable(table), parameters: [] }).pipe(
      Effect.catchIf(
        ({ cause }) => isCreatedMeanwhile(stateOf(cause)),
        () => Effect.void
      )
    )
  }
  yield* transact((client) => query(client, createFence(table, election)))
  const epoch = makeReadEpoch(election, schema)

  const { connection, fence } = makeSqlFence<PoolClient>({
    resource,
    election,
    table,
    highest: Effect.fnUntraced(function* (client) {
      const lock = { sql: `SELECT token FROM ${table} WHERE name = ?1 FOR UPDATE`, parameters: [election] }
      const row = yield* query(client, lock)
      return Math.max(Number(row?.["token"] ?? 0), yield* epoch(client))
    }),
    transact: (write) => transact(write).pipe(mutex.withPermits(1)),
    run: query
  })
  return {
    ...fence,
    use: (statements) => Effect.flatMap(connection, (client) => attempt(() => statements(client)))
  }
})

/**
 * Reads the epoch of the election's lease, or 0 if there is none. Until the transaction ends, the lease can be renewed
 * but not taken over.
 */
const makeReadEpoch = (election: string, schema: string | undefined) => {
  const inSchema = `to_regclass('${escapeIdentifier(schema ?? "public").replaceAll("'", "''")}.${leaseTable}')`
  // Finds the table as the store does: without a schema, the search path comes first.
  const places = [`to_regclass('${leaseTable}')`, inSchema]
  const find = `SELECT coalesce(${(schema === undefined ? places : places.toReversed()).join(", ")})::text AS place`
  let table: unknown = null
  return Effect.fnUntraced(function* (client: PoolClient) {
    // Repeats the search until the table exists. The first node that campaigns creates it.
    if (typeof table !== "string") table = (yield* query(client, { sql: find, parameters: [] }))?.["place"]
    if (typeof table !== "string") return 0
    const lock = { sql: `SELECT epoch FROM ${table} WHERE name = ?1 FOR KEY SHARE`, parameters: [election] }
    return Number((yield* query(client, lock))?.["epoch"] ?? 0)
  })
}
