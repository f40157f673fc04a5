import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import { explainSlowJob } from "../../../../../src/engines/valkey/driver/core/backoff.ts"
import type { PrimaryView } from "../../../../../src/engines/valkey/driver/core/clusterView.ts"
import { findDrainRefusal } from "../../../../../src/engines/valkey/driver/core/drainFit.ts"
import {
  allowedBytes,
  firstTrust,
  growthRatio,
  nextTrust
} from "../../../../../src/engines/valkey/driver/core/jobBytes.ts"
import { estimateMemory } from "../../../../../src/engines/valkey/driver/core/slotMemory.ts"
import { readUsage, roomOf, type Usage } from "../../../../../src/engines/valkey/driver/core/usage.ts"

const mebibyte = 2 ** 20
const rules = { memoryReserve: 0.1, acceptEvictions: false }

/** A server with 100 MiB of `maxmemory`. */
const usage = (dataMebibytes: number, evicts = false): Usage => ({
  usedBytes: dataMebibytes * mebibyte,
  dataBytes: dataMebibytes * mebibyte,
  limitBytes: 100 * mebibyte,
  hasMaxmemory: true,
  evicts,
  busySeconds: 0
})

const primary = (id: string, own: Usage): PrimaryView => ({
  id,
  shard: id,
  address: `${id}:6379`,
  version: { name: "Valkey", version: "9.1.0" },
  shards: [],
  isOk: true,
  openSlots: [],
  migrations: [],
  usage: own
})

describe("a server's room", () => {
  const info = "used_memory:500\r\nused_memory_startup:100\r\nmaxmemory:1000\r\nmaxmemory_policy:allkeys-lru\r\n"

  it("ends at the reserve", () => {
    assert.strictEqual(roomOf(readUsage(info), rules), 400)
  })

  it("leaves out the part of the replication backlog that is still to fill", () => {
    const backlog = "repl_backlog_active:1\r\nrepl_backlog_size:300\r\nmem_replication_backlog:50\r\n"
    assert.strictEqual(roomOf(readUsage(info + backlog), rules), 150)
  })

  it("ends at the machine's memory without maxmemory", () => {
    assert.strictEqual(roomOf(readUsage("used_memory:500\r\nmaxmemory:0\r\ntotal_system_memory:2000"), rules), 1300)
  })

  it("has no end where evictions are accepted, unless the server would refuse writes instead", () => {
    const accepting = { ...rules, acceptEvictions: true }
    assert.strictEqual(roomOf(usage(100, true), accepting), Infinity)
    assert.isBelow(roomOf(usage(100, false), accepting), 0)
  })
})

const explain = (forks: number) => {
  const source = primary("a", readUsage(`slot_migration_fork_in_progress:${forks}\r\n`))
  return explainSlowJob({ source, target: primary("b", usage(1)) })
}

it("a slow job blames the fork that an earlier migration left, if there was one", () => {
  assert.include(explain(1), "kill -USR1")
  assert.include(explain(0), "a snapshot or an AOF")
})

describe("a drain", () => {
  const cluster = [primary("a", usage(50)), primary("b", usage(70)), primary("c", usage(95))]

  it("that does not fit is refused with the bytes that are missing", () => {
    assert.include(findDrainRefusal(cluster, new Set(["a"]), rules), "30 MiB (31457280 bytes) are missing")
  })

  it("fits when the others have room together", () => {
    assert.isUndefined(findDrainRefusal([...cluster, primary("d", usage(60))], new Set(["a"]), rules))
  })

  it("of the last primary is refused", () => {
    assert.include(findDrainRefusal(cluster, new Set(["a", "b", "c"]), rules), "no other primary is left")
  })
})

const slot = (node: string, keys: number) => ({ node, keys, cpu: 0, bytes: 0 })

const mebibytesOf = (slots: ReturnType<typeof estimateMemory>) =>
  slots.map((each) => Math.round((each?.memory ?? 0) / mebibyte))

describe("the memory of slots", () => {
  it("is shared out by keys, and goes with a slot of large keys to a server of small ones", () => {
    const first = estimateMemory(
      [],
      [slot("a", 1), slot("a", 3), slot("b", 10_000)],
      [primary("a", usage(40)), primary("b", usage(5))]
    )
    assert.deepStrictEqual(mebibytesOf(first), [10, 30, 5])
    const moved = estimateMemory(
      first,
      [slot("a", 1), slot("b", 3), slot("b", 10_000)],
      [primary("a", usage(10)), primary("b", usage(35))]
    )
    assert.deepStrictEqual(mebibytesOf(moved), [10, 30, 5])
  })

  it("is what Redis counts, whatever the number of keys", () => {
    const counted = [
      { ...slot("a", 1), memory: 30 * mebibyte },
      { ...slot("a", 999), memory: 10 * mebibyte }
    ]
    assert.deepStrictEqual(mebibytesOf(estimateMemory([], counted, [primary("a", usage(40))])), [30, 10])
  })
})

describe("the bytes of jobs", () => {
  it("never take a target past maxmemory, though keys turn out up to 30 times as large as estimated", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 89 }), fc.double({ min: 0.01, max: 30, noNaN: true }), (start, ratio) => {
        let used = start
        let trust = firstTrust
        for (let round = 0; round < 200; round++) {
          const { job } = allowedBytes({ source: usage(500), target: usage(used) }, trust, rules)
          if (job <= 0) break
          used += (job * ratio) / mebibyte
          trust = nextTrust(trust, growthRatio(job, job * ratio))
          assert.isAtMost(used, 100)
        }
      }),
      { seed: 24 }
    )
  })

  it("need no small start when all that the source has would fit", () => {
    const { job } = allowedBytes({ source: usage(30), target: usage(10) }, firstTrust, rules)
    assert.isAtLeast(job, 30 * mebibyte)
  })
})
