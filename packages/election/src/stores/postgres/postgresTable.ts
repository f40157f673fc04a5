/** Where PostgreSQL keeps the table of leases, and what to do when this user may not use it. */
import { Effect, Ref } from "effect"

import { ProtocolViolation, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { batched } from "../batched.ts"
import { createLeaseTable, leaseTable, type SqlStatement } from "../leaseSql.ts"
import type { LeaseStoreError } from "../LeaseStore.ts"
import { noTable, ReadOnly } from "../readOnly.ts"
import type { PostgresFailed, RunStatement } from "./postgresClient.ts"
import { outsidersByDefault, revokeAll } from "./postgresOutsiders.ts"
import { isCreatedMeanwhile, states } from "./postgresStates.ts"

type Reason = LeaseStoreError["reason"]

/** The schema of new tables, unless another is set. */
const defaultSchema = "public"

/** As in `pg`, which `leaseLock` cannot wait for. */
const escapeIdentifier = (name: string): string => `"${name.replaceAll('"', '""')}"`

/** The table's name in SQL. */
export const tableIn = (schema: string): string => `${escapeIdentifier(schema)}.${leaseTable}`

/** The table that was found or made, and whom it is used as. */
interface Place {
  readonly table: string
  readonly role: string
}

export interface PostgresTable {
  /** Its name in SQL; looks for it, and makes it when it was never there, until that has succeeded. */
  readonly name: Effect.Effect<string, Reason>
  /** Says why statements that use it have failed. */
  readonly explain: <A>(statements: Effect.Effect<A, PostgresFailed>) => Effect.Effect<A, Reason>
}

/** The table in this schema, by default `public`. */
export const makePostgresTable = Effect.fnUntraced(function* (run: RunStatement, schema: string | undefined) {
  const known = yield* Ref.make<Place | undefined>(undefined)
  const isReadOnly = yield* ReadOnly
  let wasThere = false
  const find = Effect.gen(function* () {
    const findSchema = choose(run, schema, isReadOnly ? "SELECT" : "UPDATE")
    const { isThere, outsiders, role, schema: chosen } = yield* findSchema
    const place = { role, table: tableIn(chosen) }
    if (!isThere) {
      if (wasThere) return yield* new ProtocolViolation({ detail: `${place.table} was there and is gone` })
      if (isReadOnly) return yield* new ProtocolViolation({ detail: `${noTable}: ${place.table}` })
      yield* create(run, place, chosen)
    }
    wasThere = true
    if (!isReadOnly) yield* shutOut(run, place.table, isThere ? outsiders : (yield* findSchema).outsiders)
    yield* Ref.set(known, place)
    return place
  })
  const knownOr = (otherwise: Effect.Effect<Place, Reason>) =>
    Effect.flatMap(Ref.get(known), (place) => (place === undefined ? otherwise : Effect.succeed(place)))
  const findTogether = batched((callers: ReadonlyArray<undefined>) =>
    Effect.map(knownOr(find), (place) => callers.map(() => place))
  )
  return {
    name: Effect.map(knownOr(findTogether(undefined)), ({ table }) => table),
    explain: (statements) =>
      statements.pipe(
        // Somebody moved it: look again next time.
        Effect.tapError(({ state }) => (state === states.noTable ? Ref.set(known, undefined) : Effect.void)),
        Effect.catch((failure) =>
          Effect.flatMap(Ref.get(known), (place) =>
            Effect.fail(reasonOf(failure, place && `GRANT SELECT, INSERT, UPDATE ON ${place.table} TO ${place.role}`))
          )
        )
      )
  } satisfies PostgresTable
})

/**
 * The table that the search path finds, or else the one in `public`, may be in use by other processes, whatever their
 * `schema`. A second table would have a second leader, so that table is refused, except to a reader. It counts only if
 * this user has `privilege` on it.
 */
const choose = Effect.fnUntraced(function* (
  run: RunStatement,
  schema: string | undefined,
  privilege: "SELECT" | "UPDATE"
) {
  const home = schema ?? defaultSchema
  const { rows } = yield* Effect.mapError(run(lookUp(home, privilege)), (failure) => reasonOf(failure))
  const [{ at_home: isAtHome, on_path: onPath, outsiders, role } = {}] = rows
  const isHome = typeof onPath !== "string" || (schema !== undefined && isAtHome === true)
  const found = isHome ? home : onPath
  if (found !== home && privilege === "UPDATE") {
    const move = `ALTER TABLE ${tableIn(found)} SET SCHEMA ${escapeIdentifier(home)}`
    return yield* new ProtocolViolation({
      detail: `${tableIn(found)} is outside the schema ${home}, so two users could elect two leaders. Set schema to ${found} in every process, as with ?schema=${found} in the URL, or run ${move}`
    })
  }
  return {
    schema: found,
    isThere: isAtHome === true || found !== home,
    role: escapeIdentifier(String(role)),
    outsiders: typeof outsiders === "string" ? outsiders : undefined
  }
})

const lookUp = (home: string, privilege: string): SqlStatement => ({
  sql: `SELECT current_user AS role,
    EXISTS(SELECT 1 FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE nspname = ?1 AND relname = '${leaseTable}') AS at_home,
    (SELECT ${outsidersByDefault} FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE nspname = ?1 AND relname = '${leaseTable}') AS outsiders,
    (SELECT nspname FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE relname = '${leaseTable}' AND (pg_class.oid = to_regclass('${leaseTable}') OR nspname = '${defaultSchema}')
        AND has_schema_privilege(pg_namespace.oid, 'USAGE') AND has_table_privilege(pg_class.oid, ?2)
      ORDER BY nspname = '${defaultSchema}' LIMIT 1) AS on_path`,
  parameters: [home, privilege]
})

/** Takes the table from roles that have it only by default. Only its owner can do that. */
const shutOut = Effect.fnUntraced(function* (run: RunStatement, table: string, roles: string | undefined) {
  if (roles === undefined) return
  const sql = revokeAll(table, roles)
  const ask = (statement: SqlStatement) => Effect.mapError(run(statement), (failure) => reasonOf(failure))
  const { rows } = yield* ask({
    sql: "SELECT FROM pg_class WHERE oid = ?1::regclass AND pg_has_role(relowner, 'USAGE')",
    parameters: [table]
  })
  if (rows.length === 0)
    return yield* Effect.logWarning("other roles may change the leases; only the table's owner can end that", {
      run: sql
    })
  yield* ask({ sql, parameters: [] })
  yield* Effect.logInfo("revoked default privileges on the table of leases", { table, roles })
})

const create = (run: RunStatement, { role, table }: Place, schema: string): Effect.Effect<void, Reason> =>
  run(createLeaseTable(table)).pipe(
    // Another contender made it in the same moment.
    Effect.catchIf(
      ({ state }) => isCreatedMeanwhile(state),
      () => Effect.void
    ),
    Effect.mapError((failure) =>
      failure.state === states.noSchema
        ? new ProtocolViolation({
            detail: `${failure.detail}; CREATE SCHEMA ${escapeIdentifier(schema)} AUTHORIZATION ${role} makes it`
          })
        : reasonOf(
            failure,
            `GRANT USAGE, CREATE ON SCHEMA ${escapeIdentifier(schema)} TO ${role} (or name one of this user's schemas, as with ?schema=NAME in the URL)`
          )
    ),
    Effect.asVoid
  )

/** By classes and codes of SQLSTATE: who may connect, who may use the table, and statements that do not fit the table. */
const reasonOf = ({ detail, state }: PostgresFailed, grant?: string): Reason => {
  if (state === states.noRight) {
    return new Unauthorized({
      // A row security policy refuses with the same code, and no grant helps then.
      detail:
        grant === undefined || /row-level security/.test(detail) ? detail : `${detail}; its owner can run ${grant}`
    })
  }
  if (state.startsWith("28")) return new Unauthorized({ detail })
  return state.startsWith("42") || state.startsWith("22")
    ? new ProtocolViolation({ detail })
    : new Unavailable({ detail })
}
