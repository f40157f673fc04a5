// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { readFileSync } from "node:fs"
import { connect, createServer } from "node:net"

import { requireEngine, startPgBouncer, startPostgres } from "@coterie/tools-engines"
import { PgClient } from "@effect/sql-pg"
import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Layer, Logger, Redacted, Schedule, Scope, String } from "effect"
import { SqlClient } from "effect/sql"

import { EntityStore } from "../../../src/index.ts"
import { createTables, tablesOf } from "../../../src/shards/stored/sql/tables.ts"
import { entityStoreContract } from "../../../src/testing/index.ts"
import { sqlStateCases } from "../../support/sqlStateCases.ts"
import { add, startEntities } from "../../support/storedEntities.ts"

const { available } = requireEngine("postgres", "stored entities")
const hasPooler = requireEngine("pgbouncer", "stored entities").available

const scope = Scope.makeUnsafe()
let server
let databases = 0
beforeAll(async () => void (available && (server = await Effect.runPromise(Scope.provide(startPostgres(), scope)))))
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

const newDatabase = Effect.suspend(() => {
  const name = `db${++databases}`
  return Effect.as(server.query(`CREATE DATABASE ${name}`), server.url.replace(/postgres$/, name))
})
const clientAt = (url: string, options = {}) => PgClient.layer({ url: Redacted.make(url), ...options })
const at = (url: string, effect, { store = EntityStore.layerSql, ...options } = {}) =>
  Effect.provide(Effect.scoped(effect), [Layer.provideMerge(store, clientAt(url, options)), Logger.layer([])], {
    local: true
  })
const execute = (url: string, ...texts: ReadonlyArray<string>) =>
  Effect.provide(
    SqlClient.SqlClient.use((sql) => Effect.forEach(texts, (text) => sql.unsafe(text).values)),
    clientAt(url),
    { local: true }
  )
const test = (name: string, body) => it.live(name, () => Effect.flatMap(newDatabase, Effect.fnUntraced(body)))
const withStore = (name: string, body, options = {}) =>
  test(name, function* (url) {
    yield* at(url, Effect.fnUntraced(body)(url), options)
  })
const increment = (state) => state.update(add(1))
const incrementOnce = Effect.flatMap(startEntities(), ({ run }) => run("ann", (state) => state.updateAndGet(add(1))))
const eventually = (effect) => Effect.retry(effect, Schedule.spaced(50))

const owner = (token) => ({ kind: "own", shard: 0, shards: 1, token, cluster: undefined })

describe.skipIf(!available)("stored entities on PostgreSQL", () => {
  const cases = [...entityStoreContract.map(({ name, run }) => [name, run]), ...Object.entries(sqlStateCases)]
  for (const [name, run] of cases)
    withStore(name, function* () {
      yield* run
    })

  it.live.skipIf(!hasPooler)("do the same through PgBouncer in transaction mode, with renamed columns", () =>
    Effect.gen(function* () {
      const url = yield* startPgBouncer({ node: { ...server.node, url: yield* newDatabase } })
      const all = Effect.forEach(cases, ([, run]) => Effect.scoped(run))
      yield* at(url, all, { prepare: false, transformResultNames: String.snakeToCamel })
    })
  )

  withStore(
    "keep their contract, and commit synchronously, whatever the session's defaults",
    function* () {
      const sql = yield* SqlClient.SqlClient
      yield* sql`ALTER TABLE coterie_entities ADD CHECK (current_setting('synchronous_commit') = 'on')`
      for (const { run } of entityStoreContract) yield* run
    },
    { startupParameters: { default_transaction_isolation: "serializable", synchronous_commit: "off" } }
  )

  withStore("share commits, and neither a refused nor a locked row holds up the others", function* () {
    const sql = yield* SqlClient.SqlClient
    const { run } = yield* startEntities()
    const keys = Array.from({ length: 64 }, (_, index) => `k${index}`)
    const states = yield* Effect.forEach(keys, (key) => run(key, Effect.succeed))
    const update = (some) => Effect.forEach(some, (state) => Effect.exit(increment(state)), { concurrency: 64 })
    yield* update(states)
    assert.isAtMost((yield* sql`SELECT DISTINCT xmin::text FROM coterie_entities`).length, 4)

    yield* sql`ALTER TABLE coterie_entities ADD CHECK (key <> 'k0' OR version < 2)`
    const isLocked = yield* Deferred.make()
    const mayEnd = yield* Deferred.make()
    const lock = sql`SELECT FROM coterie_entities WHERE key = 'k1' FOR UPDATE`
    yield* Effect.forkChild(
      sql.withTransaction(Effect.all([lock, Deferred.succeed(isLocked, undefined), Deferred.await(mayEnd)]))
    )
    yield* Deferred.await(isLocked)
    const locked = yield* Effect.forkChild(increment(states[1]), { startImmediately: true })
    const exits = yield* update(states.toSpliced(1, 1))
    assert.deepStrictEqual(
      exits.map(Exit.isSuccess),
      keys.slice(1).map((_, index) => index > 0)
    )
    yield* Effect.andThen(Deferred.succeed(mayEnd, undefined), Fiber.join(locked))
  })

  withStore("let the next owner in while transactions overlap, or one of them stands still", function* () {
    const sql = yield* SqlClient.SqlClient
    const store = yield* EntityStore
    yield* sql`CREATE TABLE writes(token integer)`
    const write = sql`INSERT INTO writes SELECT 1 FROM pg_sleep(0.05 + random() / 10)`
    yield* store.claim(owner(1))
    const writers = Array.from({ length: 6 }, () => Effect.flip(Effect.forever(store.fenced(owner(1), write))))
    const writing = yield* Effect.forkChild(Effect.all(writers, { concurrency: "unbounded" }))
    const all = sql`SELECT FROM writes`
    yield* Effect.repeat(all, { schedule: Schedule.spaced(20), until: ({ length }) => length > 12 })
    yield* store.claim(owner(2))
    const before = yield* all
    for (const { _tag } of yield* Fiber.join(writing)) assert.strictEqual(_tag, "ShardLost")

    const hasWritten = yield* Deferred.make()
    const mayEnd = yield* Deferred.make()
    const steps = Effect.all([write, Deferred.succeed(hasWritten, undefined), Deferred.await(mayEnd)])
    const paused = yield* Effect.forkChild(Effect.flip(store.fenced(owner(2), steps)))
    yield* Effect.all([Deferred.await(hasWritten), store.claim(owner(3)), Deferred.succeed(mayEnd, undefined)])
    assert.strictEqual((yield* Fiber.join(paused))._tag, "EntityStoreFailed")
    assert.lengthOf(yield* all, before.length)
  })

  test("learn of a commit whose reply was lost, before the call ends, and soon without a call", function* (url) {
    let cutsAtCommit = false
    const proxy = createServer((client) => {
      const upstream = connect(server.node.ports.client, "127.0.0.1").on("error", () => undefined)
      upstream.pipe(client).on("error", () => undefined)
      client.on("close", () => upstream.end())
      client.on("data", (data) => {
        upstream.write(data)
        if (!cutsAtCommit || !data.includes("COMMIT")) return
        cutsAtCommit = false
        client.destroy()
      })
    })
    yield* Effect.acquireRelease(
      Effect.callback((resume) => void proxy.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => proxy.close())
    )
    const body = Effect.gen(function* () {
      const sql = yield* SqlClient.SqlClient
      const { countOf, run } = yield* startEntities()
      cutsAtCommit = true
      yield* run("ann", (state) => Effect.flip(sql.withTransaction(increment(state))))
      assert.strictEqual(yield* countOf("ann"), 1)

      const state = yield* run("ann", Effect.succeed)
      cutsAtCommit = true
      yield* Effect.flip(sql.withTransaction(increment(state)))
      const learnt = Effect.repeat(countOf("ann"), { schedule: Schedule.spaced(50), until: (count) => count === 2 })
      yield* Effect.timeout(learnt, "20 seconds")
    })
    yield* at(url.replace(/:\d+/, `:${proxy.address().port}`), body, { prepare: false })
  })

  test("create their tables once when many processes start, and hide them from an API's roles", function* (url) {
    yield* execute(url, "CREATE ROLE anon", "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon")
    const count = SqlClient.SqlClient.use((sql) => sql`SELECT FROM coterie_entities`)
    yield* Effect.replicateEffect(at(url, count), 8, { concurrency: 8 })
    assert.deepStrictEqual(
      yield* execute(url, "SELECT table_name FROM information_schema.table_privileges WHERE grantee = 'anon'"),
      [[]]
    )
  })

  test("tell a role without permissions what to run, and then work with the manual's statements", function* (url) {
    const page = readFileSync(new URL("../../../../../docs/reference/stored-state.md", import.meta.url), "utf8")
    const [tables, grant] = Array.from(page.matchAll(/^```sql\n(CREATE[^]*?|GRANT.*);\n```/gm), ([, text]) => text)
    assert.deepStrictEqual(tables.split(";\n"), createTables(tablesOf("coterie"), "pg"))
    yield* execute(url, "CREATE ROLE app LOGIN", "REVOKE CREATE ON SCHEMA public FROM PUBLIC")
    const asApp = at(url.replace("coterie@", "app@"), incrementOnce)
    assert.include((yield* Effect.flip(asApp)).message, '"Create the tables yourself"')
    yield* execute(url, ...tables.split(";\n"))
    assert.include((yield* Effect.flip(asApp)).message.replaceAll('"', ""), grant)
    yield* execute(url, grant)
    assert.deepStrictEqual(yield* asApp, { count: 1 })
  })

  test("keep clusters apart by their prefixes", function* (url) {
    yield* execute(url, 'CREATE SCHEMA "user"')
    for (const prefix of ["coterie", "staging", "user.staging"])
      assert.deepStrictEqual(yield* at(url, incrementOnce, { store: EntityStore.layerSqlWith({ prefix }) }), {
        count: 1
      })
    const wrong = yield* Effect.exit(at(url, Effect.void, { store: EntityStore.layerSqlWith({ prefix: "a; b" }) }))
    assert.match(globalThis.String(wrong), /OptionInvalid.*prefix/s)
  })

  test("start while the server is down, and go on after it has lost their tables", function* (url) {
    yield* server.node.stop
    const body = Effect.gen(function* () {
      const { countOf, run } = yield* startEntities()
      assert.strictEqual((yield* Effect.flip(countOf("ann"))).outcome, "notRun")
      yield* server.node.restart
      yield* eventually(run("ann", increment))
      yield* execute(url, "DROP TABLE coterie_entities, coterie_fences, coterie_kinds")
      yield* eventually(run("ann", increment))
      assert.strictEqual(yield* countOf("ann"), 1)
    })
    yield* at(url, body)
  })

  withStore("read a shard's deadlines through the index, however many the kind has", function* (url) {
    const store = yield* EntityStore
    yield* execute(
      url,
      "INSERT INTO coterie_entities SELECT 'many', n::text, '1', 1, n, n % 30, n FROM generate_series(1, 60000) n",
      "ANALYZE coterie_entities"
    )
    const sql = yield* SqlClient.SqlClient
    const page = { until: 1e6, after: { key: "30000", at: 30_000 }, limit: 100 }
    const read = sql`SELECT (seq_tup_read + idx_tup_fetch)::integer FROM pg_stat_xact_user_tables WHERE relname = 'coterie_entities'`
    const [[[before]], found, [[after]]] = yield* sql.withTransaction(
      Effect.all([read.values, store.deadlines({ kind: "many", shard: 0 }, page), read.values])
    )
    assert.deepStrictEqual(found[0], { key: "30030", at: 30_030 })
    assert.isAtMost(after - before, 110)
  })
})
