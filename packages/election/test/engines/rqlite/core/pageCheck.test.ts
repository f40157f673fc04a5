import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { DatabaseSync } from "node:sqlite"

import { assert, it } from "@effect/vitest"
import { onTestFinished } from "vitest"

import { pageVerdict } from "../../../../src/engines/rqlite/core/pageCheck.ts"

/** What a real SQLite says about a database with this history. */
const verdictAfter = (sql, damage = (bytes) => bytes) => {
  const directory = mkdtempSync(`${tmpdir()}/pages-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = `${directory}/db`
  const writer = new DatabaseSync(file, { defensive: false })
  writer.function("ours", { deterministic: true }, () => 1)
  writer.exec(sql)
  writer.close()
  writeFileSync(file, damage(readFileSync(file)))
  using reader = new DatabaseSync(file, { readOnly: true })
  try {
    return pageVerdict({ row: String(reader.prepare("PRAGMA quick_check(1)").get().quick_check) })
  } catch (error) {
    return pageVerdict({ error: error.message })
  }
}

const rows =
  "CREATE TABLE big AS WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 5000) SELECT n FROM c;"
const badJson =
  "CREATE TABLE t (body); INSERT INTO t VALUES (''); ALTER TABLE t ADD name TEXT AS (json_extract(body, '$.name'));"
const zeroed = (bytes) => bytes.fill(0, 4 * 4096, 5 * 4096)

it.each([
  ["plain rows", rows, "sound"],
  ["a generated column that meets invalid JSON", badJson, "content"],
  [
    "a generated column of another type",
    "CREATE TABLE t (a TEXT) STRICT; INSERT INTO t VALUES ('x'); PRAGMA writable_schema = 1; UPDATE sqlite_master SET sql = replace(sql, 'a TEXT', 'a TEXT, b INTEGER AS (a)')",
    "content"
  ],
  [
    "a full-text index that lags",
    "CREATE TABLE t (a); CREATE VIRTUAL TABLE s USING fts4(content='t', a); INSERT INTO t VALUES ('x')",
    "content"
  ],
  [
    "a table that is named like a complaint",
    `CREATE TABLE "*** in database main ***" (a); INSERT INTO "*** in database main ***" VALUES (NULL); PRAGMA writable_schema = 1; UPDATE sqlite_master SET sql = replace(sql, '(a)', '(a NOT NULL)')`,
    "content"
  ],
  ["a page that nothing uses", "CREATE TABLE t (a); PRAGMA writable_schema = 1; DELETE FROM sqlite_master", "content"],
  [
    "a function of the application",
    "CREATE TABLE t (a, b TEXT AS (ours()) NOT NULL); INSERT INTO t VALUES (1)",
    "unchecked"
  ],
  [
    "a schema of another dialect",
    "CREATE TABLE t (a); PRAGMA writable_schema = 1; UPDATE sqlite_master SET sql = sql || ' NEW'",
    "schema"
  ]
])("%s is no damage", (_, sql, expected) => assert.strictEqual(verdictAfter(sql), expected))

it("a broken page is damage, also beside a complaint about the content", () => {
  assert.strictEqual(verdictAfter(rows, zeroed), "brokenPages")
  assert.strictEqual(verdictAfter(rows + badJson, zeroed), "brokenPages")
  assert.strictEqual(
    verdictAfter(rows, (bytes) => bytes.fill(0, 0, 16)),
    "brokenPages"
  )
})
