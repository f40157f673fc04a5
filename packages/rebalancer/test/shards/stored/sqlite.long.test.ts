// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger, String } from "effect"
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
