import { pollUntil, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { drawFrom } from "../../../src/harness/randomNumbers.ts"
import { scriptOf } from "../../../src/valkey/chaos/core/script.ts"
import { readInfo, startServers } from "../../../src/valkey/chaos/Servers.ts"
import { Workload } from "../../../src/valkey/chaos/Workload.ts"

const shard = { fill: 0.1, valueBytes: [30_000] }
const setup = {
  ...scriptOf(1).setup,
  policy: "noeviction",
  hotShard: 0,
  shards: [shard, shard, shard, shard]
}

const until = (condition: () => Promise<boolean>) =>
  pollUntil(async () => ((await condition()) ? undefined : String(condition)), { timeoutMillis: 30_000 })

it.live.skipIf(!requireEngine("valkey", "the chaos trial's writers").available)(
  "the chaos trial's writers notice a lost write, a damaged key and a write refused for memory",
  () =>
    Effect.gen(function* () {
      const servers = yield* startServers("valkey", setup)
      const [hot, other] = servers.nodes
      yield* Effect.promise(async () => {
        const workload = await Workload.start(servers, setup, drawFrom(1))
        try {
          const key = await hot.connection.randomkey()
          await until(async () => (await hot.connection.call("BITFIELD_RO", key, "GET", "u32", "0"))[0] > 0)
          await hot.connection.call("BITFIELD", key, "INCRBY", "u32", "0", "-1")
          await other.connection.append(await other.connection.randomkey(), "more")
          await hot.connection.config("SET", "maxmemory", "1mb")
          await until(async () => (await readInfo(hot, "errorstats"))("errorstat_OOM") !== "")
          await hot.connection.config("SET", "maxmemory", "0")
          const writes = await workload.verify()
          assert.include(writes, { lost: 1, keysDamaged: 1 })
          assert.isAbove(writes.refused, 0)
        } finally {
          workload.close()
        }
      })
    })
)
