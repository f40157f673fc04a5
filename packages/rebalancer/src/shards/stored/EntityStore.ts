/** The database of stored entities and of the shards' fences. */
import { checkOptions, type OptionsInput, withDefault } from "@coterie/membership/internal/options"
import { Context, Effect, Layer, Schema } from "effect"
import type { SqlClient } from "effect/sql"

import { EntityFaults } from "./EntityFaults.ts"
import type { EntityRecords, EntityStoreFailed } from "./EntityRecords.ts"
import { makeMemoryRecords } from "./memoryRecords.ts"

const Options = Schema.Struct({
  /**
   * What the names of the three tables begin with: up to 40 lower-case letters, digits and `_`. On PostgreSQL, a schema
   * and a dot may come first. Default `coterie`.
   */
  prefix: withDefault(
    Schema.String.check(
      Schema.isPattern(/^([a-z_][a-z\d_]{0,62}\.)?[a-z_][a-z\d_]{0,39}$/, {
        expected: "a name in lower case, such as staging or app.staging"
      })
    ),
    "coterie"
  )
})

/** Options of `EntityStore.layerSqlWith`. */
export type EntityStoreOptions = OptionsInput<typeof Options>

type SqlLayer = Layer.Layer<EntityStore, EntityStoreFailed, SqlClient.SqlClient>

/** Where `EntityState` and `ShardFence` keep their data. Provide one of its layers to the layers of your kinds. */
export class EntityStore extends Context.Service<EntityStore, EntityRecords>()("@coterie/rebalancer/EntityStore") {
  /** Like `layerSql`, with tables of its own. An invalid option is a defect (`OptionInvalid`). */
  static readonly layerSqlWith = (options: EntityStoreOptions): SqlLayer =>
    Layer.effect(
      EntityStore,
      Effect.gen(function* () {
        const { prefix } = yield* checkOptions("EntityStore", Options, options)
        // Programs without a database do not load Effect's SQL.
        const { makeSqlRecords } = yield* Effect.promise(() => import("./sql/sqlRecords.ts"))
        return yield* makeSqlRecords(prefix)
      })
    )

  /**
   * Uses the `SqlClient` of PostgreSQL or SQLite, and creates the tables that are missing. It fails if it may not. If
   * the database is down, it starts anyway.
   */
  static readonly layerSql: SqlLayer = EntityStore.layerSqlWith({})

  /** Keeps everything in memory, for tests. Provide it to the test, so that all nodes of a `TestCluster` share it. */
  static readonly layerMemory: Layer.Layer<EntityStore | EntityFaults> = Layer.effectContext(
    Effect.map(makeMemoryRecords, ({ faults, records }) =>
      Context.add(Context.make(EntityStore, records), EntityFaults, faults)
    )
  )
}
