/** The setups of Redis and Valkey that the trials run on, and the faults that make them forget. */
import { type RedisPlacement, type RedisSetup, startRedisSetup } from "@coterie/tools-engines"
import { Effect } from "effect"

/** Values of the trials' `--over`. */
export const redisSetups = ["redis-sentinel", "redis-cluster", "valkey-sentinel", "valkey-cluster"] as const

/** One of them. */
export type RedisSetupName = (typeof redisSetups)[number]

/** Whether a value of `--over` is one of them. */
export const isRedis = (name: string): name is RedisSetupName => redisSetups.some((one) => one === name)

/** Starts the servers on three or six machines. Redis is 7.0 with Sentinel, and 8 as a Cluster. */
export const startRedis = (name: RedisSetupName, placements: ReadonlyArray<RedisPlacement>) =>
  startRedisSetup({
    engine: name.startsWith("valkey") ? "valkey" : name === "redis-cluster" ? "redis8" : "redis",
    topology: name.endsWith("cluster") ? "cluster" : "sentinel",
    placements
  })

/** The hash tag of all keys in the trials, so that one primary has them. */
export const tag = "{coterie}"

/** `FLUSHALL` on the primary. */
export const flush = (setup: RedisSetup) =>
  Effect.flatMap(setup.settled(tag), ({ primary }) => primary.command("FLUSHALL"))

/** Kills the primary and starts it again. It comes back empty, or with the snapshot from its time as a replica. */
export const restartPrimary = Effect.fnUntraced(function* (setup: RedisSetup, downMillis: number) {
  const { node } = (yield* setup.settled(tag)).primary
  yield* Effect.all([node.kill, Effect.sleep(downMillis), node.restart])
})

/**
 * Stops replication, and returns the failover that loses all writes since: the primary dies, and comes back once a
 * replica has its place.
 */
export const stopReplication = Effect.fnUntraced(function* (setup: RedisSetup) {
  const { primary, replicas } = yield* setup.settled(tag)
  const logIn = (password: string) =>
    Effect.forEach(replicas, ({ command }) => command("CONFIG", "SET", "masterauth", password))
  yield* logIn("wrong")
  yield* primary.command("CLIENT", "KILL", "TYPE", "replica")
  // Sentinel closes the connections of a server whose role it changes.
  const isPromoted = Effect.map(
    Effect.forEach(replicas, ({ command }) => Effect.catchDefect(command("ROLE"), () => Effect.succeed(""))),
    (roles) => roles.some((role) => String(role).startsWith("master"))
  )
  const failOver = Effect.gen(function* () {
    yield* primary.node.kill
    yield* logIn("")
    yield* Effect.timeout(Effect.repeat(Effect.delay(isPromoted, 100), { until: (is) => is }), "1 minute")
    yield* Effect.sleep(500)
    yield* primary.node.restart
  })
  return { failOver }
})

/**
 * The replicas leave and come back as new ones. The primary loses nothing, but gets a new replication id, as it does by
 * a backup.
 */
export const renewReplicas = Effect.fnUntraced(function* (setup: RedisSetup) {
  const { primary, replicas } = yield* setup.settled(tag)
  const logIn = (password: string) =>
    Effect.forEach(replicas, ({ command }) => command("CONFIG", "SET", "masterauth", password))
  yield* logIn("wrong")
  yield* primary.command("CONFIG", "SET", "repl-backlog-ttl", "1")
  yield* primary.command("CLIENT", "KILL", "TYPE", "replica")
  yield* Effect.repeat(Effect.delay(primary.command("INFO", "replication"), 200), {
    until: (info) => String(info).includes("repl_backlog_active:0")
  }).pipe(Effect.timeout("1 minute"))
  yield* primary.command("CONFIG", "SET", "repl-backlog-ttl", "3600")
  yield* logIn("")
  yield* setup.settled(tag)
})
