import { type RedisSetup, requireVersions, startRedisSetup } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { Redis } from "ioredis"

import { makeSentinelDriver, sentinelReading } from "../../../../src/engines/sentinel/driver/sentinel.ts"

const addressOf = ({ node }) => `127.0.0.1:${node.ports["client"]}`

const start = Effect.fnUntraced(function* (engine: "redis" | "valkey") {
  const setup = yield* startRedisSetup({ engine, topology: "sentinel" })
  const setDownAfter = (millis) =>
    Effect.forEach(setup.sentinels, ({ command }) =>
      command("SENTINEL", "SET", "main", "down-after-milliseconds", millis, "failover-timeout", "30000")
    )
  yield* setDownAfter("10000")
  const { primary, replicas } = yield* setup.settled("key")
  const driver = yield* makeSentinelDriver({ nodes: [addressOf(replicas[0])] })
  return { ...setup, driver, primary, replicas, setDownAfter }
})

/** Adds to a set until it is stopped, and gives the members that were acknowledged. */
const startWriter = Effect.fnUntraced(function* (sentinels: RedisSetup["sentinels"]) {
  const client = new Redis({
    name: "main",
    sentinels: sentinels.map(({ node }) => ({ host: "127.0.0.1", port: node.ports["client"] }))
  }).on("error", () => undefined)
  yield* Effect.addFinalizer(() => Effect.sync(() => client.disconnect()))
  const acknowledged: Array<string> = []
  let count = 0
  const write = Effect.suspend(() => {
    const value = String(count++)
    return Effect.ignore(Effect.tryPromise(() => client.sadd("set", value).then(() => acknowledged.push(value))))
  })
  yield* write
  yield* Effect.forkScoped(Effect.forever(Effect.delay(write, 2)))
  return acknowledged
})

const until = Effect.fnUntraced(function* (isDone: Effect.Effect<boolean, unknown>) {
  while (!(yield* isDone)) yield* Effect.sleep(50)
})

/** A busy machine may make a replica lag, or a Sentinel tilt. */
const withRetries = <A, E extends { readonly kind: string }>(attempt: Effect.Effect<A, E>) =>
  Effect.retry(
    Effect.tapError(attempt, () => Effect.sleep(200)),
    { while: ({ kind }) => kind === "notNow" }
  )

for (const engine of ["redis", "valkey"] as const)
  describe.skipIf(requireVersions(engine, "handovers under Sentinel").length === 0)(`${engine} under Sentinel`, () => {
    it.live(
      "finds the Sentinels from a replica, and hands over to the best priority without losing a write",
      () =>
        Effect.gen(function* () {
          const { driver, primary, replicas, sentinels } = yield* start(engine)
          yield* replicas[0].command("CONFIG", "SET", "replica-priority", "0")
          // Sentinels would take up to 10 s to notice the priority.
          for (const { command } of sentinels) yield* command("SENTINEL", "DEBUG", "INFO-PERIOD", "500")
          yield* until(
            Effect.map(
              driver.inspect(Duration.seconds(5)),
              ({ sentinels: found }) =>
                found.length === 3 &&
                found.every(({ answer }) => answer?.watches[0].replicas.some(({ priority }) => priority === 0) === true)
            )
          )
          const acknowledged = yield* startWriter(sentinels)

          const done = yield* withRetries(driver.handOver("main", addressOf(primary)))

          assert.deepStrictEqual(done, { leader: addressOf(replicas[1]), warnings: [] })
          const before = acknowledged.length
          yield* until(Effect.sync(() => acknowledged.length > before + 20))
          const sent = [...acknowledged]
          const kept = new Set((yield* replicas[1].command("SMEMBERS", "set")) as Array<string>)
          assert.deepStrictEqual(
            sent.filter((value) => !kept.has(value)),
            []
          )
          assert.strictEqual((yield* primary.command("ROLE"))[0], "slave")
          const [group] = sentinelReading(yield* driver.inspect(Duration.seconds(5))).groups
          assert.strictEqual(group.leader, done.leader)
        }),
      120_000
    )
  })

describe.skipIf(requireVersions("redis", "refused handovers").length === 0)("a handover that is not safe", () => {
  it.live(
    "is refused or given up, and leaves the primary serving",
    () =>
      Effect.gen(function* () {
        const { driver, primary, replicas, sentinels, setDownAfter } = yield* start("redis")
        const handOver = driver.handOver("main", addressOf(primary))
        const refusal = Effect.map(Effect.flip(withRetries(handOver)), ({ detail }) => detail)

        yield* primary.command("ACL", "SETUSER", "default", "-client|unpause")
        assert.include(yield* refusal, "lacks +client|unpause")
        yield* primary.command("ACL", "SETUSER", "default", "+@all", "-acl|dryrun")
        assert.include(yield* refusal, "+acl|dryrun")
        yield* primary.command("ACL", "SETUSER", "default", "+@all")

        for (const { command } of sentinels) yield* command("ACL", "SETUSER", "default", "-sentinel|failover")
        assert.include(yield* refusal, "+sentinel|failover")
        for (const { command } of sentinels) yield* command("ACL", "SETUSER", "default", "+@all")

        yield* setDownAfter("3000")
        assert.include(yield* refusal, "down-after-milliseconds of main is 3000")
        yield* setDownAfter("10000")
        assert.notInclude(String(yield* primary.command("INFO", "commandstats")), "client|pause")

        yield* primary.command("CONFIG", "SET", "replica-read-only", "no")
        assert.include(yield* refusal, "replica-read-only no")
        yield* primary.command("CONFIG", "SET", "replica-read-only", "yes")
        yield* replicas[0].command("ACL", "SETUSER", "default", "-multi")
        assert.include(yield* refusal, "their user default lacks +multi")
        yield* replicas[0].command("ACL", "SETUSER", "default", "+@all")

        // A paused replica answers, but applies no writes.
        yield* replicas[0].command("CLIENT", "PAUSE", "60000", "WRITE")
        yield* primary.command("SET", "key", "1")
        assert.include((yield* Effect.flip(handOver)).detail, addressOf(replicas[0]))
        assert.notInclude(String(yield* primary.command("INFO", "commandstats")), "client|pause")
        yield* replicas[0].command("CLIENT", "UNPAUSE")

        // No reading shows this name, so the handover begins.
        for (const { command } of sentinels)
          yield* command("SENTINEL", "SET", "main", "rename-command", "SLAVEOF", "wrong")
        const { detail, kind } = yield* Effect.flip(withRetries(handOver))
        assert.strictEqual(kind, "unknown")
        assert.include(detail, "rejected its promotion")
        assert.include(detail, `${addressOf(primary)} is the only primary, and its writes are not paused`)
        assert.strictEqual(yield* primary.command("SET", "key", "2"), "OK")
      }),
    120_000
  )
})
