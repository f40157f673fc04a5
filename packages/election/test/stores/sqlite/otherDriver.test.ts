/** A file that this process also opens through `better-sqlite3`, which has a copy of SQLite of its own. */
import { execFileSync } from "node:child_process"
import { join } from "node:path"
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

const openApplication = (path, Driver = Database) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const database = new Driver(path)
      database.exec("PRAGMA journal_mode = WAL; CREATE TABLE orders(id INTEGER)")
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

it.live.each<Opening>([
  ["the store", openStore],
  ["the fence", (path: string) => sqliteFence({ path })],
  ["the promise store", (path) => Layer.build(SqlitePromiseStore.layer({ path, node: "a" }))]
])("%s refuses a file that the other driver has open, and loses none of its commits", ([, open]) =>
  Effect.gen(function* () {
    const path = yield* freshPath
    const application = yield* openApplication(path)
    assert.include((yield* Effect.scoped(Effect.flip(open(path)))).message, remedy)
    application.exec("INSERT INTO orders VALUES(1)")
    assert.strictEqual(countOrders(path), 1)
  })
)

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
