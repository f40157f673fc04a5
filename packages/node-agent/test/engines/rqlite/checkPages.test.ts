import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { checkPages } from "../../../src/engines/rqlite/hosting/checkPages.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

it.live("finds a zeroed page, leaves no file behind, and fails if it cannot tell", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryFolder
    const file = `${directory}/a #1?.db`
    const database = new DatabaseSync(file)
    database.exec(`PRAGMA journal_mode = WAL;
      CREATE TABLE t AS WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 5000) SELECT n FROM c;
      CREATE VIRTUAL TABLE words USING fts5(text); INSERT INTO words VALUES ('one two')`)
    database.close()
    assert.isUndefined(yield* checkPages(file))
    assert.lengthOf(readdirSync(directory), 1)
    writeFileSync(file, readFileSync(file).fill(0, 4 * 4096, 5 * 4096))
    assert.include(yield* checkPages(file), "quick_check")
    assert.include(yield* Effect.flip(checkPages(`${directory}/missing`)), "cannot check its pages")
  })
)
