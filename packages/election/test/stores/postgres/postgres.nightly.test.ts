import { skippable } from "@coterie/membership/testing"
/** Leases in a real PostgreSQL: whose table it is, what a crash may not undo, and what stands in between. */
import { type Postgres, requireEngine, selfSigned, startPgBouncer, startPostgres } from "@coterie/tools-engines"
import { assert, describe, it, layer } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Logger, Redacted, Schedule } from "effect"
import { Client } from "pg"

import { LeaseStore } from "../../../src/index.ts"
import { layerPostgres, leaseLock } from "../../../src/stores/postgres/postgres.ts"
import { ReadOnly } from "../../../src/stores/readOnly.ts"
import { leaseStoreContract } from "../../../src/testing/index.ts"
import { freeze } from "../../support/freeze.ts"

type Options = Parameters<typeof layerPostgres>[0]

const openAs = ({ url }: Pick<Postgres, "url">, user = "coterie", options: Omit<Options, "url"> = {}) =>
  Effect.map(
    Layer.build(layerPostgres({ url: Redacted.make(url.replace("coterie@", `${user}@`)), ...options })),
    (context) => Context.get(context, LeaseStore)
  )

class Server extends Context.Service<Server, Postgres>()("@coterie/election/test/store/postgres.e2e.test/Server") {}

/**
 * A database of this name on the server that tests share, and its superuser's SQL; answers the last statement's first
 * value.
 */
const database = Effect.fnUntraced(function* (name: string) {
  const server = yield* Server
  yield* server.query(`CREATE DATABASE ${name}`)
  const url = server.url.replace(/postgres$/, name)
  const query = (sql: string) =>
    Effect.promise(async () => {
      const client = new Client(url)
      await client.connect()
      try {
        const found: unknown = await client.query({ text: sql, rowMode: "array" })
        const last = (Array.isArray(found) ? found.at(-1) : found) as {
          readonly rows: ReadonlyArray<unknown>
        }
        return String(last.rows[0])
      } finally {
        await client.end()
      }
    })
  return { url, query }
})

const claim = { from: undefined, holder: "a#1", ttlMillis: 5000, epochMin: 1 }

const start = <A, E>(call: Effect.Effect<A, E>) => Effect.forkChild(call, { startImmediately: true })

/** What the last release did at its first use. */
const oldTable = (schema: string) =>
  `CREATE TABLE ${schema}.coterie_lease(name TEXT PRIMARY KEY, holder TEXT, epoch BIGINT NOT NULL, seq BIGINT NOT NULL,
    ttl_millis BIGINT NOT NULL, UNIQUE(name, epoch))`

/** Collects the warnings of an effect. */
const warnings = <A, E, R>(effect: Effect.Effect<A, E, R>) => {
  const said: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => {
    if (logLevel === "Warn") said.push(String(message))
  })
  return Effect.map(Effect.provide(effect, Logger.layer([logger])), (value) => ({ value, said }))
}

describe.skipIf(!requireEngine("postgres", "the table of leases").available)("the table of leases", () => {
  layer(Layer.effect(Server, Effect.orDie(startPostgres())), {
    timeout: "60 seconds",
    excludeTestServices: true
  })((it) => {
    it.effect("is one for two users who each have a schema of their own in their search path", () =>
      Effect.gen(function* () {
        const server = yield* database("own_schemas")
        yield* server.query(
          "CREATE ROLE alice LOGIN; CREATE ROLE bob LOGIN; CREATE SCHEMA alice AUTHORIZATION alice; CREATE SCHEMA bob AUTHORIZATION bob"
        )
        const alice = yield* openAs(server, "alice")
        const refused = yield* Effect.flip(alice.takeOver("x", claim))
        assert.strictEqual(refused.reason._tag, "Unauthorized")
        assert.include(refused.message, 'GRANT USAGE, CREATE ON SCHEMA "public" TO "alice"')
        yield* server.query('GRANT USAGE, CREATE ON SCHEMA "public" TO "alice"')
        assert.strictEqual(yield* alice.takeOver("x", claim), 1)

        const bob = yield* openAs(server, "bob")
        const stranger = yield* Effect.flip(bob.read("x"))
        assert.include(stranger.message, 'GRANT SELECT, INSERT, UPDATE ON "public".coterie_lease TO "bob"')
        yield* server.query('GRANT SELECT, INSERT, UPDATE ON "public".coterie_lease TO "bob"')
        assert.isUndefined(yield* bob.takeOver("x", { ...claim, holder: "b#1" }))
      })
    )

    it.effect("is in the schema that is set, with the statement that locks the lease", () =>
      Effect.gen(function* () {
        const server = yield* database("one_schema")
        const store = yield* openAs(server, "coterie", { schema: 'My "own"' })
        const missing = yield* Effect.flip(store.read("x"))
        assert.include(missing.message, 'CREATE SCHEMA "My ""own""" AUTHORIZATION "coterie"')
        yield* server.query('CREATE SCHEMA "My ""own""" AUTHORIZATION "coterie"')
        assert.strictEqual(yield* store.takeOver("it's \\ ?2", claim), 1)
        assert.strictEqual((yield* store.read("it's \\ ?2"))?.holder, "a#1")
        const { sql } = leaseLock("x", 1, 'My "own"')
        assert.include(sql, 'FROM "My ""own""".coterie_lease ')
        assert.strictEqual(yield* server.query("SELECT to_regclass('public.coterie_lease') IS NULL"), "true")
      })
    )

    it.effect("is found outside the configured schema by a reader who may not write to it", () =>
      Effect.gen(function* () {
        const server = yield* database("reader")
        yield* (yield* openAs(server)).takeOver("x", claim)
        yield* server.query("CREATE ROLE monitor LOGIN; GRANT SELECT ON coterie_lease TO monitor")
        const reader = yield* Effect.provideService(openAs(server, "monitor", { schema: "app" }), ReadOnly, true)
        assert.strictEqual((yield* warnings(reader.read("x"))).value?.holder, "a#1")
      })
    )

    it.effect(
      "is refused on the search path outside the configured schema, until that is set or the table is moved",
      () =>
        Effect.gen(function* () {
          const server = yield* database("last_release")
          yield* server.query("CREATE ROLE carol LOGIN; CREATE SCHEMA carol AUTHORIZATION carol")
          yield* server.query(`SET ROLE carol; ${oldTable("carol")}; RESET ROLE`)
          yield* server.query("INSERT INTO carol.coterie_lease VALUES('x', 'old#1', 7, 3, 5000)")
          // Another user's table, where the new release would make one.
          yield* server.query(oldTable("public"))
          const carol = yield* openAs(server, "carol")
          assert.match((yield* Effect.flip(carol.read("x"))).message, /\?schema=carol .* SET SCHEMA "public"/)
          const named = yield* openAs(server, "carol", { schema: "carol" })
          assert.isTrue(yield* named.renew("x", { holder: "old#1", epoch: 7 }))

          yield* server.query("DROP TABLE public.coterie_lease; ALTER TABLE carol.coterie_lease SET SCHEMA public")
          const after = yield* warnings(carol.read("x").pipe(Effect.retry({ times: 1 })))
          assert.strictEqual(after.value?.epoch, 7)
          assert.deepStrictEqual(after.said, [])
        })
    )

    it.effect.each(["new", "stored"])("hides a %s secret from a role that may only read, and nothing else", (age) =>
      Effect.gen(function* () {
        const server = yield* database(`secret_${age}`)
        const reader = `reader_${age}`
        const worker = `worker_${age}`
        yield* server.query(`CREATE ROLE ${reader}; CREATE ROLE ${worker} LOGIN; ${oldTable("public")};
          GRANT SELECT ON coterie_lease TO ${reader}; GRANT SELECT, INSERT, UPDATE ON coterie_lease TO ${worker}`)
        const owner = yield* openAs(server)
        if (age === "new") yield* owner.takeOver("#secret", claim)
        else yield* server.query("INSERT INTO coterie_lease VALUES('#secret', 'a#1', 1, 1, 1)")
        assert.strictEqual((yield* owner.read("#secret"))?.holder, "a#1")
        const other = yield* openAs(server, worker)
        assert.strictEqual((yield* other.read("#secret"))?.holder, "a#1")
        assert.strictEqual(yield* other.takeOver("x", claim), 1)
        assert.strictEqual(yield* server.query(`SET ROLE ${reader}; SELECT array_agg(name) FROM coterie_lease`), "x")
      })
    )

    it.effect.each(["new", "stored"])("takes a %s table from the roles of a data API, and not from a group", (age) =>
      Effect.gen(function* () {
        const server = yield* database(`api_${age}`)
        const [anon, api, group, worker] = ["anon", "api", "group", "member"].map((role) => `${role}_${age}`)
        yield* server.query(`CREATE ROLE ${anon}; CREATE ROLE ${api} LOGIN NOINHERIT IN ROLE ${anon};
          CREATE ROLE ${group}; CREATE ROLE ${worker} LOGIN IN ROLE ${group};
          ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO ${anon}, ${group}`)
        if (age === "stored") yield* server.query(oldTable("public"))
        const hasAny = server.query(
          `SELECT has_table_privilege('${anon}', 'coterie_lease', 'SELECT, UPDATE, TRUNCATE')`
        )
        yield* (yield* openAs(server)).takeOver("x", claim)
        assert.strictEqual(yield* hasAny, "false")
        assert.strictEqual(yield* (yield* openAs(server, worker)).takeOver("y", claim), 1)

        yield* server.query(`GRANT SELECT, INSERT, UPDATE ON coterie_lease TO ${anon}`)
        yield* (yield* openAs(server)).read("x")
        assert.strictEqual(yield* hasAny, "true")
      })
    )

    it.effect.each([
      ["reader", "GRANT SELECT ON coterie_lease TO ROLE"],
      ["everyone", "GRANT ALL ON coterie_lease TO PUBLIC"],
      ["writer", "GRANT ALL ON coterie_lease TO ROLE"],
      [
        "policy",
        "GRANT SELECT ON coterie_lease TO ROLE; ALTER TABLE coterie_lease ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON coterie_lease USING (true)"
      ]
    ])("creates no secret in a migration's table until the named statements have run: %s", ([name, grant]) =>
      Effect.gen(function* () {
        const server = yield* database(`migrated_${name}`)
        const app = `app_${name}`
        const other = `other_${name}`
        yield* server.query(`CREATE ROLE ${app} LOGIN; CREATE ROLE ${other}; ${oldTable("public")};
          GRANT SELECT, INSERT, UPDATE ON coterie_lease TO ${app}; ${grant.replace("ROLE", other)}`)
        const store = yield* openAs(server, app)
        const { message } = yield* Effect.flip(store.takeOver("#secret", claim))
        assert.strictEqual(yield* store.takeOver("x", claim), 1)

        yield* server.query("INSERT INTO coterie_lease VALUES('#secret', 'stored', 1, 1, 1)")
        assert.strictEqual((yield* store.read("#secret"))?.holder, "stored")
        yield* server.query("DELETE FROM coterie_lease WHERE name = '#secret'")

        yield* server.query(message.split("these statements: ")[1])
        assert.strictEqual(yield* store.takeOver("#secret", claim), 1)
        const asOther = `GRANT SELECT ON coterie_lease TO ${other}; SET ROLE ${other}`
        assert.strictEqual(yield* server.query(`${asOther}; SELECT array_agg(name) FROM coterie_lease`), "x")
      })
    )

    it.effect("is made by several contenders at once, of which one wins, also where serializable is the default", () =>
      Effect.gen(function* () {
        const server = yield* database("together")
        yield* server.query("ALTER DATABASE together SET default_transaction_isolation = serializable")
        for (let round = 0; round < 8; round++) {
          yield* server.query(`CREATE SCHEMA round${round}`)
          const contend = Effect.flatMap(
            openAs(server, "coterie", { schema: `round${round}`, timeout: "30 seconds" }),
            (store) => store.takeOver("x", claim)
          )
          const epochs = yield* Effect.scoped(Effect.replicateEffect(contend, 4, { concurrency: "unbounded" }))
          assert.deepStrictEqual(epochs.filter(Boolean), [1])
        }
      })
    )

    it.effect.each([
      ["the lease", "SELECT FROM coterie_lease WHERE name = 'x' FOR UPDATE"],
      ["the lease and its note", "UPDATE coterie_lease SET ttl_millis = 6000 WHERE name LIKE 'x%'"]
    ])("lets other leases change while a transaction has locked %s", ([what, lock]) =>
      Effect.gen(function* () {
        const server = yield* database(what.replaceAll(" ", "_"))
        const store = yield* openAs(server, "coterie", { timeout: "60 seconds" })
        const by = { holder: "a#1", epoch: 1 }
        const write = (name, from) => store.notes.write(name, "note", { by, from, text: "text" })
        for (const name of ["x", "y"]) yield* Effect.andThen(store.takeOver(name, claim), write(name, 0))
        const locker = yield* Effect.acquireRelease(
          Effect.promise(() => new Client(server.url).connect()),
          (client) => Effect.promise(() => client.end())
        )
        yield* Effect.promise(() => locker.query(`BEGIN; ${lock}`))

        const waiting = yield* Effect.forEach([store.renew("x", by), write("x", 1)], start)
        assert.isTrue(yield* store.renew("y", by))
        assert.isTrue(yield* write("y", 1))
        assert.isTrue(yield* store.release("y", by))

        yield* Effect.promise(() => locker.query("COMMIT"))
        assert.deepStrictEqual(yield* Fiber.joinAll(waiting), [true, true])
        assert.isFalse(yield* store.renew("y", by))
      })
    )

    it.effect("names the lock that a release has met, although the server then stops answering", () =>
      Effect.gen(function* () {
        const server = yield* database("slow_lock")
        const store = yield* openAs(server, "coterie", { timeout: "10 seconds" })
        yield* store.takeOver("x", claim)
        const locker = yield* Effect.acquireRelease(
          Effect.promise(() => new Client(server.url).connect()),
          (client) => Effect.promise(() => client.end())
        )
        yield* Effect.promise(() => locker.query("BEGIN; SELECT FROM coterie_lease FOR UPDATE"))
        const releasing = yield* start(Effect.flip(store.release("x", { holder: "a#1", epoch: 1 })))
        // The release has been answered once these have: they share its connection.
        yield* Effect.replicateEffect(store.read("x"), 2)
        yield* Effect.promise(() => locker.query("LOCK TABLE coterie_lease"))
        assert.include((yield* Fiber.join(releasing)).message, "another transaction has locked a row of x")
      })
    )

    it.effect("takes over a dead leader's lease while the takeovers of other rows wait for their locks", () =>
      Effect.gen(function* () {
        const server = yield* database("several_locked")
        const store = yield* openAs(server, "coterie", { timeout: "60 seconds" })
        for (const name of ["w", "x", "y"]) yield* store.takeOver(name, { ...claim, ttlMillis: 1 })
        const from = yield* store.read("y")
        const takeOver = (name) => store.takeOver(name, { ...claim, from, holder: "b#1", epochMin: 2 })
        const [migration] = yield* Effect.forEach(
          [
            "UPDATE coterie_lease SET ttl_millis = 1 WHERE name IN ('w', 'x')",
            "SELECT FROM coterie_lease WHERE name = 'y' FOR KEY SHARE"
          ],
          (lock) =>
            Effect.acquireRelease(
              Effect.promise(() => new Client(server.url).on("error", () => {}).connect()),
              (client) => Effect.promise(() => client.end())
            ).pipe(Effect.tap((client) => Effect.promise(() => client.query(`BEGIN; ${lock}`))))
        )

        const waiting = yield* Effect.forEach(["w", "x"].map(takeOver), start)
        assert.strictEqual(yield* takeOver("y"), 2)
        yield* Effect.promise(() => migration.query("COMMIT"))
        assert.deepStrictEqual(yield* Fiber.joinAll(waiting), [2, 2])
      })
    )

    it.effect("is not made anew by a process that has seen it: tokens would start again", () =>
      Effect.gen(function* () {
        const server = yield* database("gone")
        const store = yield* openAs(server)
        yield* store.takeOver("x", claim)
        yield* server.query("DROP TABLE coterie_lease")
        for (const _ of [1, 2, 3]) {
          assert.strictEqual((yield* Effect.flip(store.read("x"))).reason._tag, "ProtocolViolation")
        }
      })
    )
  })
})

describe.skipIf(!requireEngine("postgres", "crashes of PostgreSQL").available)("a crash of PostgreSQL", () => {
  it.live("takes back no token, where the server commits without waiting for its disk", () =>
    Effect.gen(function* () {
      const server = yield* startPostgres({ extraArguments: ["-c", "synchronous_commit=off"] })
      const store = yield* openAs(server)
      yield* store.takeOver("x", claim)
      const from = yield* store.read("x")
      // The process that would write the log a moment later does not get to it.
      const writer = yield* server.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")
      freeze(Number(writer))
      assert.strictEqual(yield* store.takeOver("x", { ...claim, from, holder: "b#1", epochMin: 2 }), 2)
      yield* server.node.kill
      process.kill(Number(writer), "SIGKILL")
      yield* server.node.restart
      const lease = yield* store.read("x").pipe(Effect.retry({ times: 20, schedule: Schedule.spaced("50 millis") }))
      assert.deepStrictEqual([lease?.holder, lease?.epoch], ["b#1", 2])
    })
  )
})

describe.skipIf(!requireEngine("postgres", "PostgreSQL over TLS").available)("PostgreSQL over TLS", () => {
  it.live("names the two settings that help with a private authority, and both do", () =>
    Effect.gen(function* () {
      const { files } = yield* selfSigned
      const { url } = yield* startPostgres({ tls: files })
      const read = (query: string, options = {}) =>
        Effect.flatMap(openAs({ url: `${url}${query}` }, "coterie", options), (store) => store.read("x"))
      // With `system` the server is reached and verified; it is the certificate that no public authority signed.
      for (const query of ["?sslmode=require", "?sslrootcert=system", "?sslrootcert=system&sslmode=verify-full"]) {
        const { message } = yield* Effect.flip(read(query))
        assert.match(message, /self-signed certificate.*sslrootcert=FILE.*sslmode=no-verify/)
      }
      assert.match((yield* Effect.flip(read("", { tls: {} }))).message, /tls\.ca.*tls\.rejectUnauthorized/)
      yield* read(`?sslmode=require&sslrootcert=${files.certificate}`)
      yield* read("?sslmode=no-verify")
    })
  )

  it.live("binds the channel if the URL requires that, and refuses any other authentication", () =>
    Effect.gen(function* () {
      const { files } = yield* selfSigned
      const server = yield* startPostgres({ tls: files })
      const read = (query: string) =>
        openAs({ url: `${server.url}?${query}&channel_binding=require` }, "coterie:pw").pipe(
          Effect.flatMap((store) => store.read("x"))
        )
      const refusal = (query: string) => Effect.map(Effect.flip(read(query)), ({ message }) => message)
      const authenticate = (method: string) =>
        server.query(`DO $$ BEGIN EXECUTE format('COPY (VALUES (''host all all all ${method}'')) TO %L',
          current_setting('hba_file')); END $$; ALTER ROLE coterie PASSWORD 'pw'; SELECT pg_reload_conf()`)
      assert.include(yield* refusal("sslmode=no-verify"), "channel_binding=require")
      yield* authenticate("scram-sha-256")
      yield* Effect.retry(read("sslmode=no-verify"), { times: 100, schedule: Schedule.spaced("50 millis") })
      assert.include(yield* refusal("sslmode=disable"), "channel_binding=require")
    })
  )

  it.live("is known by the name that is set, also where the URL has a host name", () =>
    Effect.gen(function* () {
      const { certificate: ca, files } = yield* selfSigned
      const { url } = yield* startPostgres({ tls: files })
      const read = (host: string, servername?: string) =>
        openAs({ url: url.replace("127.0.0.1", host) }, "coterie", {
          tls: servername === undefined ? { ca } : { ca, servername }
        }).pipe(Effect.flatMap((store) => store.read("x")))
      yield* read("127.0.0.1")
      yield* read("localhost", "127.0.0.1")
      for (const [host, name] of [["localhost"], ["localhost", "db.example"], ["127.0.0.1", "db.example"]] as const) {
        const { reason } = yield* Effect.flip(read(host, name))
        assert.include(reason.message, "does not match certificate's altnames")
      }
    })
  )
})

const pooled = requireEngine("postgres", "PgBouncer").available && requireEngine("pgbouncer", "PgBouncer").available

describe.skipIf(!pooled).each(["transaction", "statement"] as const)(
  "leases through PgBouncer in %s mode",
  (poolMode) => {
    const store = Layer.unwrap(
      Effect.gen(function* () {
        const server = yield* startPostgres()
        return layerPostgres({ url: Redacted.make(yield* startPgBouncer(server, { poolMode })) })
      }).pipe(Effect.orDie)
    )
    layer(store, { timeout: "60 seconds", excludeTestServices: true })((it) => {
      for (const { name, run } of leaseStoreContract) it.effect(name, ({ skip }) => skippable(run, skip))
    })
  }
)
