/** Stores as applications name them: by their pool, or by a URL with a schema, credentials and certificates. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { requireEngine, selfSigned, startEtcdCluster, startPostgres, startRqliteCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Schedule } from "effect"
import { Pool, type PoolConfig } from "pg"

import { lead } from "../../src/lead.ts"
import { openStore, type Store } from "../../src/lead/openStore.ts"
import { LeaseStore } from "../../src/stores/LeaseStore.ts"
import { post, urlsOf } from "../support/leaseEngines.ts"

const open = (store: Store) => Effect.map(Layer.build(Layer.unwrap(openStore(store))), Context.get(LeaseStore))

/** Why a read fails. A busy machine may be slow with a handshake or a password's hash. */
const refusal = (store: Store) =>
  Effect.flatMap(open(store), (leases) =>
    Effect.flip(Effect.retry(leases.read("x"), { while: ({ message }) => /time(d )?out|within/i.test(message) }))
  )

/** The token with which `lead` runs there. */
const tokenAt = (store: Store) => Effect.promise((signal) => lead({ store, signal }, ({ token }) => token))

const poolOf = (config: PoolConfig) =>
  Effect.acquireRelease(
    // The server may stop before a connection has closed.
    Effect.sync(() => new Pool(config).on("error", () => {})),
    (pool) => Effect.promise(() => pool.end())
  )

describe.skipIf(!requireEngine("postgres", "an application's PostgreSQL").available)(
  "an application's PostgreSQL",
  () => {
    it.live("is reached with the settings of a pool that is full: its password, client certificate and rotation", () =>
      Effect.gen(function* () {
        const { certificate, files, key } = yield* selfSigned
        const server = yield* startPostgres({ tls: files, extraArguments: ["--ssl_ca_file=server.crt"] })
        const rules = "host all coterie all trust\nhostssl all app all scram-sha-256 clientcert=verify-ca\n"
        writeFileSync(join(server.directory, "data/n1/pg_hba.conf"), rules)
        yield* server.query("CREATE ROLE app LOGIN SUPERUSER PASSWORD 'first'; SELECT pg_reload_conf()")
        const { hostname: host, port } = new URL(server.url)
        const place = { host, port: Number(port), user: "app", database: "postgres" }
        const ssl = { ca: certificate, cert: certificate, key }
        // Parsers that would make every column unreadable.
        const types = { getTypeParser: () => () => Symbol("parsed") }
        const pool = yield* poolOf({ ...place, ssl, types, max: 1, password: async () => "first" })
        yield* Effect.acquireRelease(
          Effect.promise(() => pool.connect()),
          (client) => Effect.sync(() => client.release())
        )
        const token = yield* tokenAt(pool)
        assert.deepStrictEqual([pool.totalCount, pool.waitingCount, pool.ending], [1, 0, false])

        yield* server.query("ALTER ROLE app PASSWORD 'second'")
        const store = yield* open(pool)
        yield* Effect.flip(store.read("leader"))
        pool.options.password = "second"
        const lease = yield* Effect.retry(store.read("leader"), {
          times: 5,
          schedule: Schedule.spaced("50 millis")
        })
        assert.strictEqual(lease?.epoch, token)
      })
    )

    it.live(
      "keeps leases in the schema that a URL or a pool names, and refuses a second table beside the one in public",
      () =>
        Effect.gen(function* () {
          const server = yield* startPostgres()
          yield* server.query(
            `REVOKE CREATE ON SCHEMA public FROM PUBLIC; CREATE ROLE app LOGIN; CREATE SCHEMA "My app" AUTHORIZATION app; CREATE SCHEMA later`
          )
          const url = server.url.replace("coterie@", "app@")
          assert.include((yield* refusal(url)).message, "?schema=NAME")
          yield* tokenAt(`${url}?schema=My%20app`)
          yield* tokenAt(yield* poolOf({ connectionString: `${url}?schema=My%20app` }))
          const last = yield* tokenAt({ pool: yield* poolOf({ connectionString: url }), schema: "My app" })
          const epochIn = (schema) =>
            Effect.flatMap(poolOf({ connectionString: server.url }), (pool) =>
              Effect.promise(async () =>
                Number((await pool.query(`SELECT epoch FROM "${schema}".coterie_lease`)).rows[0].epoch)
              )
            )
          assert.strictEqual(yield* epochIn("My app"), last)

          const withoutPublic = `${server.url}?options=-c%20search_path%3Dlater`
          yield* tokenAt(withoutPublic)
          assert.include((yield* refusal(`${withoutPublic}&schema=later`)).message, "Set schema to public")
        })
    )
  }
)

const password = "p@ss,w/rd"
const withLogin = (url: string, login = `app:${encodeURIComponent(password)}`) => url.replace("//", `//${login}@`)

describe.skipIf(!requireEngine("rqlite", "the URL of rqlite").available)("the URL of rqlite", () => {
  it.live("takes credentials, a CA and a client certificate", () =>
    Effect.gen(function* () {
      const { files } = yield* selfSigned
      const { nodes } = yield* startRqliteCluster({
        voters: 1,
        tls: { ...files, authority: files.certificate, verifyClient: true },
        users: [{ username: "app", password, perms: ["all"] }]
      })
      const [url] = urlsOf(nodes)
      const ca = `?caFile=${files.certificate}`
      const tls = `${ca}&certFile=${files.certificate}&keyFile=${files.key}`
      // The node that answers has its credentials from another.
      assert.isNumber(yield* tokenAt(`rqlite:${url},${withLogin(url)}${tls}`))
      assert.strictEqual((yield* refusal(`rqlite:${withLogin(url, "app:wrong")}${tls}`)).reason._tag, "Unauthorized")
      assert.include((yield* refusal(`rqlite:${withLogin(url)}${ca}`)).message, "certFile=FILE")
      assert.include((yield* refusal(`rqlite:${withLogin(url)}`)).message, "caFile=FILE")
    })
  )
})

describe.skipIf(!requireEngine("etcd", "the URL of etcd").available)("the URL of etcd", () => {
  it.live("takes a CA and a client certificate", () =>
    Effect.gen(function* () {
      const { files } = yield* selfSigned
      const { nodes } = yield* startEtcdCluster({ nodes: 1, tls: { ...files, verifyClient: true } })
      const [url] = urlsOf(nodes)
      const store = `etcd:${url}?caFile=${files.certificate}`
      assert.isNumber(yield* tokenAt(`${store}&certFile=${files.certificate}&keyFile=${files.key}`))
      assert.include((yield* refusal(store)).message, "certFile=FILE")
      assert.match((yield* refusal(`etcd:${url}`)).message, /caFile=FILE.*verify=false/)
      assert.isNumber(yield* tokenAt(`etcd:${url}?verify=false&certFile=${files.certificate}&keyFile=${files.key}`))
    })
  )

  it.live("takes credentials", () =>
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster({ nodes: 1, extraArguments: ["--bcrypt-cost=4"] })
      const [url] = urlsOf(nodes)
      const admin = (path: string, body: object) => Effect.promise(() => post(`${url}/v3/auth/${path}`, body))
      yield* admin("user/add", { name: "root", password })
      yield* admin("user/grant", { user: "root", role: "root" })
      yield* admin("enable", {})
      assert.isNumber(yield* tokenAt(`etcd:${withLogin(url, `root:${encodeURIComponent(password)}`)}`))
      assert.strictEqual((yield* refusal(`etcd:${url}`)).reason._tag, "Unauthorized")
    })
  )
})
