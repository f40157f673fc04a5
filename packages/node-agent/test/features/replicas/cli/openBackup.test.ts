import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { gzipSync } from "node:zlib"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { openBackup } from "../../../../src/features/replicas/cli/backupFile/openBackup.ts"
import { describeName, originByName } from "../../../../src/hosting/backups/describeBackup.ts"
import { temporaryFolder } from "../../../temporaryFolder.ts"

const failureOf = <A, R>(work: Effect.Effect<A, Error, R>) => Effect.map(Effect.flip(work), ({ message }) => message)

/** The rows of the database that the command would send. */
const rowsOf = Effect.fnUntraced(function* (path: string) {
  writeFileSync(`${path}.sent`, readFileSync((yield* openBackup(path)).file.fd))
  const database = new DatabaseSync(`${path}.sent`)
  const rows = database.prepare("SELECT k FROM t").all()
  database.close()
  return rows.map(({ k }) => k)
})

const rowsIn = Effect.fnUntraced(function* (content: string | Buffer) {
  const path = `${yield* temporaryFolder}/dump`
  writeFileSync(path, content)
  return yield* rowsOf(path)
})

const long = "é;".repeat(100_000)

const dump = `BEGIN TRANSACTION;
CREATE TABLE t (k REFERENCES [no;such]); -- it's a comment;
CREATE TRIGGER "a;" AFTER DELETE ON t BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; /* ; */ END;
INSERT INTO t VALUES ('it''s; --');
INSERT INTO t VALUES ('${long}');
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema VALUES ('view', 'v', 'v', 0, 'CREATE VIEW v AS SELECT 1');
COMMIT;
`

it.effect.each([
  ["as written", dump],
  ["compressed", gzipSync(dump)],
  ["from Notepad", `\ufeff-- saved\r\n${dump.replaceAll("\n", "\r\n")}-- end`],
  ["from PowerShell", Buffer.from(`\ufeff${dump}`, "utf16le")],
  ["from .recover", `.dbconfig defensive off\n${dump}`],
  ["without a transaction", dump.replaceAll(/BEGIN TRANSACTION;|COMMIT;/g, "")]
])("loads a dump %s", ([, content]) =>
  Effect.map(rowsIn(content), (rows) => assert.deepStrictEqual(rows, ["it's; --", long]))
)

it.effect.each([
  [/cut off/, dump.replace("COMMIT;", "")],
  [/cut off/, dump.slice(19, 1000)],
  [/line 8 .*damaged database/, dump.replace("COMMIT;", "ROLLBACK; -- due to errors")],
  [/line 4 .*no such table: u/, dump.replace("INTO t", "INTO u")],
  [/not UTF-8/, Buffer.from(dump, "latin1")],
  [/other files/, `/**/ attach ':memory:' AS other; ${dump}`],
  [/no semicolon; add one if the file is whole/, "CREATE TABLE t (k); DELETE FROM t"],
  [/full-text.*db\/backup/, "CREATE VIRTUAL TABLE w USING fts5(k); CREATE TABLE 'w_config'(k, v);"],
  [/no table/, "BEGIN; COMMIT;"]
])("refuses a dump: %s", ([cause, content]) =>
  Effect.map(failureOf(rowsIn(content)), (why) => assert.match(why, cause))
)

it.effect("takes the committed rows of a -wal file, and refuses one that is compressed", () =>
  Effect.gen(function* () {
    const path = `${yield* temporaryFolder}/app.db`
    const database = new DatabaseSync(path)
    database.exec(
      "CREATE TABLE t (k); PRAGMA journal_mode = WAL; INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2)"
    )
    symlinkSync(path, `${path}.link`)
    assert.deepStrictEqual(yield* rowsOf(`${path}.link`), [1])
    for (const file of [path, `${path}-wal`]) writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)))
    assert.match(yield* failureOf(rowsOf(`${path}.gz`)), /app.db-wal.gz.*unpacked/)
    for (const file of [path, `${path}-wal.gz`]) rmSync(file)
    assert.match(yield* failureOf(openBackup(`${path}.gz`)), /app.db-wal: .*unpacked/)
    database.close()
  })
)

it.effect.each([
  [
    /^the backup has \S+ ?KiB and 2 tables$/,
    `CREATE TABLE "a""" (k); CREATE VIRTUAL TABLE w USING fts5(k); INSERT INTO w VALUES (1)`
  ],
  [/0 tables,warning: .*empty/, ""],
  [/1 table,warning: .*empty/, "CREATE TABLE t (k INTEGER PRIMARY KEY AUTOINCREMENT)"],
  [
    /1 table,warning: could not check .*LOCALIZED/,
    `CREATE TABLE t (k COLLATE NOCASE); CREATE INDEX i ON t (k); INSERT INTO t VALUES (1);
     PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, 'NOCASE', 'LOCALIZED')`
  ]
])("says what a database holds, packed or not, and writes nothing beside it: %s", ([said, sql]) =>
  Effect.gen(function* () {
    const directory = yield* temporaryFolder
    const path = `${directory}/é #1?.db`
    const database = new DatabaseSync(path, { defensive: false })
    database.exec(`PRAGMA journal_mode = WAL; ${sql}`)
    database.close()
    writeFileSync(`${path}.gz`, gzipSync(readFileSync(path)))
    for (const file of [path, `${path}.gz`]) assert.match((yield* openBackup(file)).sentences.join(), said)
    assert.lengthOf(readdirSync(directory), 2)
  })
)

it.each([".db", ".db.gz", " (1).db", ".zip"])("knows the group of a file that ends in %s", (end) => {
  const name = `beta_0a1b_n1_20260131T120000.104Z${end}`
  assert.match(describeName(name).join(), /group beta at 2026-01-31T12:00:00.104Z$/)
  assert.include(originByName(name), { group: "beta", id: "0a1b" })
})
