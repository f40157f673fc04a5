/** The real store of a plan, and what crowds it. */
import { join } from "node:path"

import { startEtcdCluster, startPgBouncer, startPostgres, startRedisSetup } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"
import { Pool } from "pg"

import { tempDirectory } from "../harness/directories.ts"
import { waitFor } from "../harness/waiting.ts"
import { leaseMillis, lockedJob, type Plan } from "./core/planSeed.ts"
import type { Database } from "./core/protocol.ts"
import { readRecipes } from "./recipes.ts"
import { startDistance } from "./startDistance.ts"

/** A store as the replicas reach it. */
interface TrialStore {
  readonly url: string
  readonly database?: Database
  /** Strikes while the first tick's jobs run. The store stays healthy. */
  readonly fault?: Effect.Effect<unknown, never, Scope.Scope>
  /** The calls whose writes the database holds. */
  readonly stored?: Effect.Effect<ReadonlySet<string>>
}

/** PgBouncer's default, which the manual leaves as it is for the application. */
const defaultPoolSize = 20

const named = (url: string, database: string) => url.replace(/postgres$/, database)

const postgres = Effect.fnUntraced(function* ({ distanceMillis, hasPgBouncer }: Plan) {
  const server = yield* startPostgres({ extraArguments: ["--max_connections=400"] })
  const { owners, pgBouncer, ...recipes } = readRecipes()
  yield* server.query(
    `${owners}; CREATE TABLE writes(id text); CREATE TABLE reports AS SELECT 1 AS id, '' AS body, 0::bigint AS token`
  )
  const stored = Effect.map(server.query("SELECT id FROM writes"), (ids) => new Set(ids.split("\n")))
  // Once the job has started, as its note shows.
  const lockRow = waitFor(async () => {
    const started = await Effect.runPromise(
      server.query(`SELECT name FROM coterie_lease WHERE name = 'shop.${lockedJob}#jobs'`)
    )
    return started === "" ? `${lockedJob} has not started` : undefined
  }).pipe(
    Effect.andThen(
      server.query(
        `BEGIN; SELECT FROM coterie_lease WHERE name = 'shop.${lockedJob}' FOR UPDATE; SELECT pg_sleep(${leaseMillis / 1000}); COMMIT`
      )
    ),
    Effect.orDie
  )
  if (!hasPgBouncer) {
    const url = yield* startDistance(server.url, distanceMillis)
    // Each job may have a transaction open.
    return { url, stored, fault: lockRow, database: { url, poolSize: 101, ...recipes } }
  }
  const settings = pgBouncer.replaceAll(
    "host=db dbname=app",
    `host=127.0.0.1 port=${server.node.ports["client"]} dbname=postgres`
  )
  const near = yield* startPgBouncer(server, { settings })
  const far = yield* startDistance(near, distanceMillis)
  const fillPool = Effect.promise(async () => {
    const pool = new Pool({ connectionString: named(near, "app"), max: defaultPoolSize }).on("error", () => {})
    await Promise.all(
      Array.from({ length: defaultPoolSize }, () => pool.query(`SELECT pg_sleep(${leaseMillis / 1000})`))
    )
    await pool.end()
  })
  return {
    url: named(far, "coterie"),
    stored,
    fault: Effect.all([lockRow, fillPool], { concurrency: 2 }),
    database: { url: named(far, "app"), poolSize: 8, ...recipes }
  }
})

const valkey = Effect.fnUntraced(function* ({ distanceMillis, freezesReplica, hasSentinels }: Plan) {
  const { replicas, url } = yield* hasSentinels ? underSentinels : atOneAddress
  const frozen = replicas.slice(0, freezesReplica ? 1 : 0)
  return {
    url: yield* startDistance(url, distanceMillis),
    fault: Effect.forEach(frozen, ({ node }) => Effect.acquireRelease(node.pause, () => node.resume))
  }
})

const underSentinels = Effect.gen(function* () {
  const { settled, url } = yield* startRedisSetup({
    engine: "valkey",
    topology: "sentinel",
    downAfterMillis: 10_000
  })
  return { url, replicas: (yield* settled("{coterie}")).replicas }
})

const start = (extraConfiguration: string) =>
  startRedisSetup({ engine: "valkey", topology: "single", extraConfiguration })

const atOneAddress = Effect.gen(function* () {
  const primary = yield* start("")
  const others = [yield* start(""), yield* start("")] as const
  const replicas = others.flatMap(({ servers }) => servers)
  for (const { command } of replicas) yield* command("REPLICAOF", "127.0.0.1", new URL(primary.url).port)
  const info = Effect.forEach(primary.servers, ({ command }) => command("INFO", "replication"))
  yield* waitFor(async () =>
    String(await Effect.runPromise(info)).match(/state=online,offset=[1-9]/g)?.length === replicas.length
      ? undefined
      : "the replicas are not in sync"
  )
  return { url: primary.url, replicas }
})

const etcd = Effect.fnUntraced(function* ({ distanceMillis }: Plan) {
  const { nodes } = yield* startEtcdCluster({ nodes: 1 })
  return { url: yield* startDistance(`etcd:${nodes[0]?.url}`, distanceMillis) }
})

const sqlite = () =>
  tempDirectory("trial-stores").pipe(Effect.map((folder) => ({ url: `sqlite:${join(folder, "coterie.db")}` })))

/** Starts the servers; they end with the scope. */
export const startStore = (plan: Plan): Effect.Effect<TrialStore, Error, Scope.Scope> =>
  ({ postgres, valkey, etcd, sqlite })[plan.store](plan)
