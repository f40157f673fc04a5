/** Assembles the store in PostgreSQL, for a URL and for the application's pool. */
import { checkOptions, refuseUnknown } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer, Redacted, Schema } from "effect"

import { LeaseStore } from "../LeaseStore.ts"
import { ReadOnly } from "../readOnly.ts"
import { makeSqlLeaseStore } from "../sqlLeaseStore.ts"
import { loadPg, type Pg } from "./loadPg.ts"
import { makePostgresClient } from "./postgresClient.ts"
import type { PostgresTarget } from "./postgresConnections.ts"
import { makeTakeOver } from "./postgresGuards.ts"
import { makeChange } from "./postgresLocks.ts"
import type { PgPool } from "./postgresPool.ts"
import { hidingSecret } from "./postgresSecret.ts"
import { makePostgresTable } from "./postgresTable.ts"

/** The name of a schema. PostgreSQL cuts a longer one short. */
export const SchemaName = Schema.NonEmptyString.check(Schema.isMaxLength(63))

const Place = Schema.Struct({ schema: Schema.optionalKey(SchemaName) })

/** Without `schema`, the URL's parameter of that name counts. */
export const makePostgresStore = Effect.fnUntraced(function* (
  pg: Pg,
  target: PostgresTarget & { readonly schema?: string | undefined }
) {
  const { schema } = yield* checkOptions("store/postgres", Place, {
    schema: target.schema ?? schemaIn(target)
  })
  const client = yield* makePostgresClient(pg, target)
  const table = yield* makePostgresTable(client.run, schema)
  const store = makeSqlLeaseStore({
    system: "postgres",
    timeout: target.timeout,
    table: table.name,
    find: (statement) => Effect.map(table.explain(client.run(statement)), ({ rows: [row] }) => row),
    change: makeChange(client.run, table, target.timeout),
    renew: makeChange(client.renew, table, target.timeout),
    takeOver: makeTakeOver(client, table)
  })
  return (yield* ReadOnly) ? store : yield* hidingSecret(store, { client, table, timeout: target.timeout })
})

/** A pool's URL counts too, so that the application and the command line find the same table. */
const schemaIn = ({ server }: PostgresTarget): string | undefined => {
  const url: unknown = Redacted.isRedacted(server)
    ? Redacted.value(server)
    : Reflect.get(server.options, "connectionString")
  const query = typeof url === "string" ? /\?([^#]*)/.exec(url)?.[1] : undefined
  const schema = new URLSearchParams(query).get("schema") ?? ""
  return schema === "" ? undefined : schema
}

/** Leases in the database of this pool, over connections of our own. */
export const layerOfPool = (options: {
  readonly pool: PgPool
  readonly schema?: string | undefined
}): Layer.Layer<LeaseStore> =>
  Layer.effect(
    LeaseStore,
    Effect.flatMap(
      Effect.andThen(refuseUnknown("store/postgres", ["pool", "schema"], options, "store."), loadPg),
      (pg) => makePostgresStore(pg, { server: options.pool, schema: options.schema, timeout: Duration.seconds(2) })
    )
  )
