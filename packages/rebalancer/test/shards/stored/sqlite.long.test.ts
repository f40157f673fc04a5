// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger, Schedule, String } from "effect"
import { SqlClient } from "effect/sql"

import { EntityStore } from "../../../src/index.ts"
import { entityStoreContract } from "../../../src/testing/index.ts"
import { sqlStateCases } from "../../support/sqlStateCases.ts"
import { add, startEntities } from "../../support/storedEntities.ts"
import { temporaryFolder } from "../../support/temporaryFolder.ts"

const inFile = (use: (filename: string) => Effect.Effect<unknown, unknown, unknown>) =>
  Effect.flatMap(temporaryFolder, (folder) => {
    const filename = join(folder, "app.db")
    const client = SqliteClient.layer({ filename, transformResultNames: String.snakeToCamel, busyTimeout: "1 hour" })
    return Effect.provide(Effect.scoped(use(filename)), [client, Logger.layer([])])
  })

const stored = (effect) => Effect.provide(Effect.scoped(effect), EntityStore.layerSql)

describe("stored entities on SQLite", () => {
  for (const { name, run } of entityStoreContract) it.live(name, () => inFile(() => stored(run)))
  for (const [name, run] of Object.entries(sqlStateCases)) it.live(name, () => inFile(() => stored(run)))

  it.live("sync each commit, even if the connection did not", () =>
    inFile(() =>
      Effect.gen(function* () {
        const sql = yield* SqlClient.SqlClient
        yield* sql`PRAGMA synchronous = NORMAL`
        assert.deepStrictEqual(yield* stored(sql`PRAGMA synchronous`.values), [[2]])
      })
    )
  )

  it.live.each([7, 3])("move deadlines in steps, which a new owner of one of %i shards completes", (shards) =>
    inFile(() =>
      stored(
        Effect.gen(function* () {
          const sql = yield* SqlClient.SqlClient
          const { claim } = yield* EntityStore
          const owner = { kind: "lots", shard: 0, shards: 3, token: 1, cluster: undefined }
          const misplaced = (count: number) =>
            Effect.map(sql`SELECT count(*) FROM coterie_entities WHERE shard <> hash % ${count}`.values, ([[n]]) => n)
          yield* claim(owner)
          yield* sql`WITH RECURSIVE keys(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM keys WHERE n < 10000)
            INSERT INTO coterie_entities SELECT 'lots', 'k' || n, '1', 1, n % 5, n % 3, n, NULL FROM keys`
          const first = yield* Effect.forkChild(claim({ ...owner, shards: 7, token: 5 }))
          yield* Effect.repeat(misplaced(3), { until: (count) => count > 0, schedule: Schedule.spaced(1) })
          yield* Fiber.interrupt(first)
          assert.isAbove(yield* misplaced(7), 0)
          assert.strictEqual((yield* Effect.flip(claim({ ...owner, token: 4 })))._tag, "ShardLost")
          yield* claim({ ...owner, shard: 1, shards, token: 6 })
          assert.strictEqual(yield* misplaced(shards), 0)
        })
      )
    )
  )

  it.live("wait for another writer without blocking their process", () =>
    inFile((filename) =>
      stored(
        Effect.gen(function* () {
          const { countOf, run } = yield* startEntities({ shards: 1 })
          yield* countOf("ann")
          using other = new DatabaseSync(filename)
          other.exec("BEGIN IMMEDIATE")
          const update = yield* Effect.forkChild(run("ann", (state) => state.update(add(1))))
          assert.strictEqual(yield* Effect.delay(countOf("bob"), 100), 0)
          assert.isUndefined(update.pollUnsafe())
          other.exec("COMMIT")
          yield* Fiber.join(update)
          assert.strictEqual(yield* countOf("ann"), 1)
        })
      )
    )
  )
})
