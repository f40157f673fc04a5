/**
 * `LeaseStore` in PostgreSQL 11 or newer. It needs the package `pg`, which you install separately.
 *
 * Connect to the primary. A failover to a lagging standby rolls epochs back, and with them the fencing tokens; only
 * synchronous replication prevents that. The store keeps no session state, so it works through poolers such as
 * PgBouncer, in any mode.
 */
import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Effect, Layer, Redacted, Schema } from "effect"

import { EngineTls } from "../../engines/optionFields.ts"
import { leaseTable, type SqlStatement } from "../leaseSql.ts"
import { LeaseStore } from "../LeaseStore.ts"
import { loadPg } from "./loadPg.ts"
import { makePostgresStore, SchemaName } from "./postgresStore.ts"
import { tableIn } from "./postgresTable.ts"
import { usableUrl } from "./postgresUrl.ts"

/** Names the parameter of the URL that would replace the option `tls`; undefined when none would. */
const tlsTwice = ({ tls, url }: { readonly tls?: unknown; readonly url: Redacted.Redacted }) => {
  const [, query = ""] = /\?([^#]*)/.exec(Redacted.value(url)) ?? []
  const found = [...new URLSearchParams(query).keys()].find((name) => name.startsWith("ssl"))
  return tls === undefined || found === undefined
    ? undefined
    : `url has the parameter ${found}, which would replace the option tls; use one of the two`
}

/** Options of the store in `@coterie/election/store/postgres`. */
export const PostgresLeaseOptions = Schema.Struct({
  /** `postgres://user:password@host:5432/database`. It names one host, which must lead to the primary. */
  url: Schema.RedactedFromValue(Schema.NonEmptyString),
  /**
   * The schema of the table `coterie_lease`, the same on all nodes. Default: the parameter `schema` of `url`, or else
   * `public`, unless the user's `search_path` finds the table in another schema.
   */
  schema: Schema.optionalKey(SchemaName),
  /**
   * TLS for the connection. Configure it either here or in `url`. `servername` is the name to expect in the server's
   * certificate.
   */
  tls: Schema.optionalKey(EngineTls),
  /** The timeout of a call to the store, including the time to connect. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options) ?? tlsTwice(options)))

/**
 * Keeps leases in the PostgreSQL table `coterie_lease`, and creates it on first use if it is missing. An invalid option
 * is a defect (`OptionInvalid`), and so is a URL that can never work. The layer starts even if the server is down.
 */
export const layerPostgres = (options: (typeof PostgresLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/postgres", PostgresLeaseOptions, options), make))

/**
 * Returns a statement that finds a row only while the lease is held with the epoch `token`. Run it first in the
 * leader's transaction, and roll back if it finds no row. No successor takes the lease before the transaction ends, but
 * the leader can still renew it. Once the lease has expired or been released, a successor closes the session if its
 * transaction is older than one lease, or at any age if PostgreSQL hides the age of another role's transaction.
 * `schema` is as in the store's options; without it, the connection's `search_path` finds the table.
 */
export const leaseLock = (name: string, token: number, schema?: string): SqlStatement => ({
  sql: `SELECT 1 FROM ${schema === undefined ? leaseTable : tableIn(schema)} WHERE name = $1 AND epoch = $2 AND holder IS NOT NULL FOR KEY SHARE`,
  parameters: [name, token]
})

const make = Effect.fnUntraced(function* (options: typeof PostgresLeaseOptions.Type) {
  const pg = yield* loadPg
  const url = yield* usableUrl(pg, Redacted.make(Redacted.value(options.url).trim()))
  return yield* makePostgresStore(pg, { ...options, server: url })
})
