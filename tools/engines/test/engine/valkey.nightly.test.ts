import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { requireEngine, startRedis8Cluster, startValkeyCluster, version } from "../../src/index.ts"
import { allGone, pidsOf } from "../processes.ts"

it.skipIf(!requireEngine("valkey", "its version").available)("Valkey moves slots atomically", () => {
  assert.isAtLeast(Number.parseInt(version("valkey") ?? "0", 10), 9)
})

it.effect.skipIf(!requireEngine("redis8", "its commands").available)("Redis 8 moves slots atomically", () =>
  Effect.gen(function* () {
    const { command, primaries } = yield* startRedis8Cluster({ primaries: 1 })
    assert.deepStrictEqual(yield* command(primaries[0], "CLUSTER", "MIGRATION", "STATUS", "ALL"), [])
  })
)

describe("a cluster of Valkey", () => {
  it.effect.skipIf(!requireEngine("valkey", "its cluster").available)(
    "serves all slots with replicas and a password, keeps data over a restart, and leaves no process behind",
    () =>
      Effect.gen(function* () {
        const pids = yield* Effect.scoped(
          Effect.gen(function* () {
            const { command, primaries, replicas } = yield* startValkeyCluster({
              replicasPerPrimary: 1,
              password: "secret"
            })
            const [first] = primaries
            const [replica] = replicas
            if (first === undefined || replica === undefined) return assert.fail("nodes")
            assert.include(yield* command(first, "CLUSTER", "INFO"), "cluster_slots_ok:16384")
            // The slot of "{b}" is 3300: the first primary's.
            assert.strictEqual(yield* command(first, "SET", "{b}", "value"), "OK")
            assert.include(yield* command(replica, "INFO", "replication"), "master_link_status:up")
            yield* first.restart
            assert.strictEqual(yield* command(first, "GET", "{b}"), "value")
            return pidsOf([...primaries, ...replicas])
          })
        )
        yield* Effect.promise(() => allGone(pids))
      })
  )
})
