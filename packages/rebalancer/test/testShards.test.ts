import { describe, expect, it, onTestFinished, vi } from "vitest"

import type { OwnedShard } from "../src/runShards.ts"
import { testShards, type TestShardsOptions } from "../src/testShards.ts"

const start = async (options: Partial<TestShardsOptions> = {}) => {
  const started: Array<OwnedShard & { shard: number; host: string }> = []
  const cluster = await testShards({
    shards: 12,
    run: (shard, owned) => {
      started.push({ ...owned, shard })
      owned.answer(({ question }) => (question === "hang" ? new Promise(() => {}) : owned.host))
    },
    ...options
  })
  onTestFinished(cluster.stop)
  const running = () => started.filter(({ signal }) => !signal.aborted)
  const counts = () => cluster.hosts.map(({ self }) => running().filter(({ host }) => host === self).length)
  return { cluster, started, counts }
}

describe("testShards", () => {
  it("runs every shard at once, without a timer, and any host reaches any key", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout"] })
    try {
      const { cluster, counts } = await start()
      expect(counts()).toEqual([4, 4, 4])
      for (const host of cluster.hosts) expect(await host.call("key", null)).toBe(cluster.hostOf("key").self)
      await cluster.stop()
      expect(counts()).toEqual([0, 0, 0])
    } finally {
      vi.useRealTimers()
    }
  })

  it("moves only what it must when hosts are added and drained, under rising tokens", async () => {
    const { cluster, counts, started } = await start({ hosts: ["a", "b"] })
    await cluster.add("c")
    expect(counts()).toEqual([4, 4, 4])
    await cluster.hosts[0].drain()
    expect(counts()).toEqual([0, 6, 6])
    expect(started).toHaveLength(12 + 4 + 4)
    for (const owners of Map.groupBy(started, ({ shard }) => shard).values()) {
      const tokens = owners.map(({ token }) => token)
      expect(tokens).toEqual([...new Set(tokens)].toSorted((one, other) => one - other))
    }
    expect(await cluster.hosts[0].call("key", null)).toMatch(/b|c/)
  })

  it("kills a host like a crash", async () => {
    const { cluster, started } = await start()
    const victim = cluster.hostOf("key")
    const caller = cluster.hosts.find((host) => host !== victim)
    const hanging = caller.tryCall("key", "hang", { timeout: Infinity })
    await caller.call("key", null)
    await victim.kill()
    expect(await hanging).toMatchObject({ outcome: "unknown", code: "ownerLost" })
    expect(started.find(({ host }) => host === victim.self).check).toThrow("no longer owns")
    expect(await caller.call("key", null)).not.toBe(victim.self)
    await victim.ended
    await cluster.add(victim.self)
  })

  it("keeps the name and the start of an error that is too large", async () => {
    const text = "x".repeat(9 * 1024 * 1024)
    const fail = () => Promise.reject(Object.assign(new RangeError(text + text), { one: text, other: text, status: 7 }))
    const { cluster } = await start({ run: (_, { answer }) => answer(fail) })
    const { error } = (await cluster.hosts[0].tryCall("key", null, { timeout: Infinity })) as { error: Error }
    expect([error.name, error.message.length, Object.keys(error)]).toEqual([
      "RangeError",
      65_536,
      ["name", "one", "status"]
    ])
  })

  it("logs when the work of a shard starts and has ended", async () => {
    const info = vi.fn<() => void>()
    const { cluster } = await start({ shards: 1, logger: { info, warn() {}, error() {} } })
    await cluster.stop()
    expect(info.mock.calls).toEqual([
      [{ shard: 0, token: 1 }, "the work of a shard starts"],
      [{ shard: 0, token: 1 }, "the work of a shard has ended"]
    ])
  })

  it("stops although work ignores its signal", async () => {
    const logger = { info() {}, warn() {}, error() {} }
    const { cluster } = await start({ handOver: 20, logger, run: () => new Promise(() => {}) })
    await expect(cluster.stop()).resolves.toBeUndefined()
  })

  it("refuses a caller's calls past 256 MiB of open questions", async () => {
    const { cluster } = await start({ run: (_, { answer }) => answer(() => null) })
    const question = new Uint8Array(16 * 1024 * 1024) as never
    const results = await Promise.all(
      Array.from({ length: 17 }, () => cluster.hosts[0].tryCall("key", question, { timeout: Infinity }))
    )
    expect(results.map(({ outcome }) => outcome)).toEqual([...Array(16).fill("answered"), "notRun"])
  })

  it.each([
    [{ hosts: 0 }, "hosts"],
    [{ hosts: ["a", "a"] }, "a host called a is running already"],
    [{ shard: 3 }, "shard is not an option"],
    [{ run: undefined }, "run must be a function"],
    [{ logger: () => 1 }, "logger must be an object with the methods"],
    [{ schema: {} }, "schema must be a Standard Schema"]
  ])("refuses the options %o", (options, message) => expect(start(options as never)).rejects.toThrow(message))
})
