/** Keeps the shards' secret from roles that take no part in the cluster, as default privileges often allow. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import type { SqlStatement } from "../leaseSql.ts"
import type { LeaseStore } from "../LeaseStore.ts"
import { makeStoreCall, onceDone } from "../storeCall.ts"
import type { PostgresClient } from "./postgresClient.ts"
import type { PostgresTarget } from "./postgresConnections.ts"
import { outsiders, revokeAll } from "./postgresOutsiders.ts"
import type { PostgresTable } from "./postgresTable.ts"

/** The record in which shards keep their secret. */
const secretRecord = "#secret"

/**
 * Adds a row policy when the secret is first used, so the tables of other programs stay as they are. While another role
 * could read the secret, none is written.
 */
export const hidingSecret = Effect.fnUntraced(function* (
  store: LeaseStore["Service"],
  { client, table, timeout }: { client: PostgresClient; table: PostgresTable; timeout: PostgresTarget["timeout"] }
) {
  const addPolicy = Effect.gen(function* () {
    const name = yield* table.name
    const [found = {}] = (yield* table.explain(client.run(lookUp(name)))).rows
    const statements = found["is_hidden"] === true ? [] : policyFor(name, found["is_secured"] === true)
    const revoke = typeof found["outsiders"] === "string" ? [revokeAll(name, found["outsiders"])] : []
    if (statements.length > 0 && found["is_owner"] !== true) return yield* refuse(name, [...revoke, ...statements])
    if (statements.length > 0) yield* run(name, statements)
    return yield* revoke.length > 0 ? refuse(name, revoke) : Effect.void
  })
  const run = Effect.fnUntraced(function* (name: string, statements: ReadonlyArray<string>) {
    // Renewals queue behind a statement that waits for the table's lock.
    const transaction = ["SET LOCAL lock_timeout = 100", ...statements].map((sql) => ({ sql, parameters: [] }))
    yield* client.waitingForLocks([transaction]).pipe(
      Effect.mapError(
        ({ detail }) => new Unavailable({ detail: `cannot hide the shards' secret in ${name}: ${detail}` })
      ),
      Effect.tapError(({ detail }) => Effect.logWarning(waitsForTable, { detail }).pipe(logSeldom(`policy: ${name}`)))
    )
  })
  const hidden = yield* onceDone(makeStoreCall("postgres", timeout)("takeOver")(addPolicy))
  return {
    ...store,
    // A secret that is already stored stays in use meanwhile. The shards read it again in every lease.
    read: (name) =>
      name === secretRecord ? Effect.andThen(Effect.ignore(hidden), store.read(name)) : store.read(name),
    takeOver: (name, claim) =>
      name === secretRecord ? Effect.andThen(hidden, store.takeOver(name, claim)) : store.takeOver(name, claim)
  } satisfies LeaseStore["Service"]
})

const refuse = (table: string, statements: ReadonlyArray<string>): Effect.Effect<never, Unauthorized> => {
  const run = statements.join("; ")
  return Effect.logError(exposed, { run }).pipe(
    logSeldom(`secret exposed: ${table}`),
    Effect.andThen(Effect.fail(new Unauthorized({ detail: `${exposed}: ${run}` })))
  )
}

const exposed =
  "other roles could read the shards' secret in the table of leases, so shards without a secret do not start; set the option secret, or have the table's owner run these statements"

const waitsForTable =
  "the row policy for the shards' secret needs a moment without other transactions on the table of leases; a first start waits for that"

/** The owner's own policies hide the secret if they admit only roles that may update the table. */
const lookUp = (table: string): SqlStatement => ({
  sql: `SELECT relrowsecurity AS is_secured, pg_has_role(relowner, 'USAGE') AS is_owner, ${outsiders} AS outsiders,
    relrowsecurity AND (
      EXISTS(SELECT FROM pg_policy WHERE polrelid = pg_class.oid AND polname = 'coterie_secret_only')
      OR NOT EXISTS(SELECT FROM pg_policy, unnest(polroles) admitted
        WHERE polrelid = pg_class.oid AND polname <> 'coterie_secret' AND polpermissive AND polcmd IN ('r', '*')
          AND CASE WHEN admitted = 0 THEN TRUE ELSE NOT has_table_privilege(admitted, pg_class.oid, 'UPDATE') END)
    ) AS is_hidden
    FROM pg_class WHERE oid = ?1::regclass`,
  parameters: [table]
})

/**
 * A role that may update the table could replace the secret anyway. Beside the owner's own policies, ours is
 * restrictive, so that it cannot widen them.
 */
const policyFor = (table: string, isSecured: boolean): ReadonlyArray<string> => {
  const policy = isSecured ? "coterie_secret_only" : "coterie_secret"
  return [
    `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
    `DROP POLICY IF EXISTS ${policy} ON ${table}`,
    `CREATE POLICY ${policy} ON ${table}${isSecured ? " AS RESTRICTIVE" : ""} USING (name <> '${secretRecord}' OR has_table_privilege('${table.replaceAll("'", "''")}'::regclass, 'UPDATE'))`
  ]
}
