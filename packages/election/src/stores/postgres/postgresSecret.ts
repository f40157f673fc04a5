/** Keeps the shards' secret from roles that may only read the table, as default privileges often allow. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import type { SqlStatement } from "../leaseSql.ts"
import type { LeaseStore } from "../LeaseStore.ts"
import { makeStoreCall, onceDone } from "../storeCall.ts"
import type { PostgresClient } from "./postgresClient.ts"
import type { PostgresTarget } from "./postgresConnections.ts"
import type { PostgresTable } from "./postgresTable.ts"

/** The record in which shards keep their secret. */
const secretRecord = "#secret"

/**
 * Adds a row policy when the secret is first used, so the tables of other programs stay as they are. So does a table
 * whose owner has enabled row security: a further policy could widen it.
 */
export const hidingSecret = Effect.fnUntraced(function* (
  store: LeaseStore["Service"],
  { client, table, timeout }: { client: PostgresClient; table: PostgresTable; timeout: PostgresTarget["timeout"] }
) {
  const addPolicy = Effect.gen(function* () {
    const name = yield* table.name
    const [{ is_owner: isOwner, is_secured: isSecured } = {}] = (yield* table.explain(client.run(lookUp(name)))).rows
    if (isSecured === true) return
    const statements = policyFor(name)
    if (isOwner !== true)
      return yield* Effect.logWarning(
        "every role that may read the table of leases can read the shards' secret; only the table's owner can change that",
        { run: statements.join("; ") }
      )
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

const waitsForTable =
  "the row policy for the shards' secret needs a moment without other transactions on the table of leases; a first start waits for that"

const lookUp = (table: string): SqlStatement => ({
  sql: "SELECT relrowsecurity AS is_secured, pg_has_role(relowner, 'USAGE') AS is_owner FROM pg_class WHERE oid = ?1::regclass",
  parameters: [table]
})

/** A role that may update the table could replace the secret anyway. */
const policyFor = (table: string): ReadonlyArray<string> => [
  `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
  `DROP POLICY IF EXISTS coterie_secret ON ${table}`,
  `CREATE POLICY coterie_secret ON ${table} USING (name <> '${secretRecord}' OR has_table_privilege('${table.replaceAll("'", "''")}'::regclass, 'UPDATE'))`
]
