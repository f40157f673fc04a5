/**
 * A file that this process also opens through `better-sqlite3`, which has a copy of SQLite of its own. An addon stays
 * loaded, so these tests need a worker of their own.
 */
import { execFileSync } from "node:child_process"
import { readdirSync, statSync } from "node:fs"
import { dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { assert, it } from "@effect/vitest"
import Database from "better-sqlite3"
import { Context, Effect, Layer, Scope } from "effect"

import { sqliteFence } from "../../../src/fence/sqlite.ts"
import { LeaseStore, SqlitePromiseStore } from "../../../src/index.ts"
import { layerSqlite } from "../../../src/stores/sqlite/sqlite.ts"
import { temporaryFolder } from "../../support/temporaryFolder.ts"

const freshPath = Effect.map(temporaryFolder, (folder) => join(folder, "app.db"))
const openStore = (path) => Effect.map(Layer.build(layerSqlite({ path })), Context.get(LeaseStore))

const openApplication = (path, Driver = Database, journal = "WAL") =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const database = new Driver(path)
      database.exec(`PRAGMA journal_mode = ${journal}; CREATE TABLE orders(id INTEGER)`)
      return database
    }),
    (database) => Effect.sync(() => database.close())
  )

/** What is on the disk, as another process sees it. */
const countOrders = (path) => {
  const count = `new (require("node:sqlite").DatabaseSync)(process.argv[1]).prepare("SELECT * FROM orders").all().length`
  return Number(execFileSync(process.execPath, ["--no-warnings", "-p", `String(${count})`, path]))
}

const claim = { from: undefined, holder: "a#1", ttlMillis: 1000, epochMin: 1 }
const remedy = "give Coterie a file of its own"

type Opening = [string, (path: string) => Effect.Effect<unknown, Error, Scope.Scope>]

const openings: Array<Opening> = [
  ["the store", openStore],
  ["the fence", (path: string) => sqliteFence({ path })],
  ["the promise store", (path) => Layer.build(SqlitePromiseStore.layer({ path, node: "a" }))]
]

it.live.each(openings)("%s refuses a file that the other driver has open, and loses none of its commits", ([, open]) =>
  Effect.gen(function* () {
    const path = yield* freshPath
    const application = yield* openApplication(path)
    assert.include((yield* Effect.scoped(Effect.flip(open(path)))).message, remedy)
    application.exec("INSERT INTO orders VALUES(1)")
    assert.strictEqual(countOrders(path), 1)
  })
)

/** Reading the files would drop this process's locks on them. */
const filesBeside = (path) =>
  readdirSync(dirname(path)).map((name) => {
    const { mtimeNs, size } = statSync(join(dirname(path), name), { bigint: true })
    return `${name} ${size} ${mtimeNs}`
  })

/** With so small a cache, SQLite writes pages to the file before the commit. */
const largeTransaction = `PRAGMA cache_size = 1; BEGIN;
  WITH RECURSIVE ids(id) AS (SELECT 1 UNION SELECT id + 1 FROM ids WHERE id < 20000) INSERT INTO orders SELECT id FROM ids`

it.live.each(
  ["DELETE", "TRUNCATE", "PERSIST", "MEMORY", "WAL"].flatMap((journal) =>
    openings.map(([name, open]) => [name, journal, open] as const)
  )
)("%s changes nothing in a file that the other driver has open in the mode %s", ([, journal, open]) =>
  Effect.gen(function* () {
    const path = yield* freshPath
    const application = yield* openApplication(path, Database, journal)
    for (const statements of ["", largeTransaction]) {
      application.exec(statements)
      const before = filesBeside(path)
      assert.include((yield* Effect.scoped(Effect.flip(open(path)))).message, remedy)
      assert.deepStrictEqual(filesBeside(path), before)
    }
    application.exec("COMMIT")
    assert.strictEqual(countOrders(path), 20_000)
  })
)

it.live("leaves the log's index intact when it first looks during the other driver's transaction", () =>
  Effect.gen(function* () {
    const path = yield* freshPath
    const application = yield* openApplication(path)
    application.exec(largeTransaction)
    assert.include((yield* Effect.flip(openStore(path))).message, remedy)
    application.exec("COMMIT")
    assert.strictEqual(application.prepare("SELECT * FROM orders").all().length, 20_000)
    assert.strictEqual(countOrders(path), 20_000)
  })
)

it("shares a file in the default journal mode with node:sqlite, in a program without another driver", async () => {
  const program = `
    import { DatabaseSync } from "node:sqlite"
    const [, jobs, path] = process.argv
    new DatabaseSync(path).exec("CREATE TABLE orders(id INTEGER)")
    const opened = await (await import(jobs)).openJobs({ store: "sqlite:" + path, name: "shop" })
    console.log(await opened.runOnce({ name: "report", period: "1h" }, () => {}))`
  const node = ["--no-warnings", "--conditions=@coterie/source", "--input-type=module", "-e", program]
  const jobs = new URL("../../../src/jobs.ts", import.meta.url).href
  const run = (path) => String(execFileSync(process.execPath, [...node, jobs, path]))
  assert.strictEqual(await Effect.runPromise(Effect.scoped(Effect.map(freshPath, run))), "here\n")
})

it.live.each<Opening>([
  ["keeps the file open", (path) => openApplication(path)],
  ["closes the file again", (path) => Effect.scoped(openApplication(path))]
])("renews no lease once the other driver has come later and %s", ([, come]) =>
  Effect.gen(function* () {
    const path = yield* freshPath
    const store = yield* openStore(path)
    yield* store.takeOver("x", claim)
    yield* come(path)
    assert.include((yield* Effect.flip(store.renew("x", { holder: "a#1", epoch: 1 }))).message, remedy)
    assert.include((yield* Effect.flip(store.read("x"))).message, remedy)
  })
)

it.live("a store that closes without having noticed the other driver loses none of its commits", () =>
  Effect.gen(function* () {
    const path = yield* freshPath
    const application = yield* Effect.scopedWith((scope) =>
      Effect.andThen(Scope.provide(openStore(path), scope), openApplication(path))
    )
    application.exec("INSERT INTO orders VALUES(1)")
    assert.strictEqual(countOrders(path), 1)
  })
)

it.live("shares its file with node:sqlite, while the other driver uses another file", () =>
  Effect.gen(function* () {
    const path = yield* freshPath
    yield* openApplication(`${path}.other`)
    yield* openApplication(path, DatabaseSync)
    assert.strictEqual(yield* (yield* openStore(path)).takeOver("x", claim), 1)
  })
)
