import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"

import { describe, expect, it, onTestFinished, vi } from "vitest"

import type { OwnedShard } from "../src/runShards.ts"
import { testShards, type TestShardsOptions } from "../src/testShards.ts"
import { keyOfShard } from "./support/keyOfShard.ts"

const quiet = { info() {}, warn() {}, error() {} }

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
    vi.useFakeTimers()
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

  it("loads, reads, streams and moves shards under fake timers", async () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const cluster = await testShards({
      shards: 4,
      logger: quiet,
      state: { open: async () => "loaded", catchUp: async () => 1, read: (state) => state },
      run: (_, { answer, catchUp, host, stream }) => {
        answer(async () => [host, await catchUp()], { oneAtATime: true })
        stream(async function* () {
          yield host
        })
      }
    })
    const added = await cluster.add()
    await cluster.hosts[0].kill()
    await cluster.hosts[1].drain()
    await added.ready()
    for (const key of [0, 1, 2, 3].map((shard) => keyOfShard(shard, 4))) {
      const { self } = cluster.hostOf(key)
      expect(await Promise.all([added.call(key, null), added.call(key, null)])).toEqual([
        [self, 1],
        [self, 1]
      ])
      expect((await added.read(key, null)).answer).toBe("loaded")
      expect(await Array.fromAsync(added.subscribe(key, null))).toEqual([self])
    }
    await cluster.stop()
  })

  it("lets a shard call its own kind from its start, and two kinds call each other", async () => {
    const first = Promise.withResolvers()
    const rooms = await testShards<number, string>({
      shards: 2,
      run: async (shard, { answer, call }) => {
        answer(({ key, question }) => (question === 0 ? `room ${shard}` : users.hosts[0].call(key, question - 1)))
        if (shard === 0) first.resolve(await call(keyOfShard(1, 2), 0))
      }
    })
    onTestFinished(rooms.stop)
    const users = await testShards<number, string>({
      name: "users",
      shards: 2,
      run: (_, { answer }) => answer(async ({ key, question }) => `user, ${await rooms.hosts[1].call(key, question)}`)
    })
    onTestFinished(users.stop)
    expect(await first.promise).toBe("room 1")
    expect(await rooms.hosts[0].call(keyOfShard(0, 2), 1)).toBe("user, room 0")
  })

  it("lets a handler call its own shard while that is leaving", async () => {
    const entered = Promise.withResolvers()
    const { cluster } = await start({
      run: (_, { answer, call, host, leaving }) =>
        answer(async ({ key, question }) => {
          if (question === "inner") return host
          entered.resolve()
          await once(leaving, "abort")
          return call(key, "inner", { timeout: 1000 })
        })
    })
    const owner = cluster.hostOf("key")
    const calling = owner.call("key", "outer")
    await entered.promise
    await owner.drain()
    expect(await calling).toBe(owner.self)
  })

  it("is ready when each run has returned", async () => {
    let returned = 0
    const { cluster } = await start({ hosts: 1, run: async () => void (await sleep(20), returned++) })
    await cluster.hosts[0].ready()
    expect(returned).toBe(12)
  })

  describe.each([
    ["open", (step) => ({ state: { open: step, catchUp: () => 0 } })],
    ["fence", (step) => ({ state: { open: () => null, fence: step, catchUp: () => 0 } })],
    ["catchUp", (step) => ({ state: { open: () => null, catchUp: step } })],
    ["run", (step) => ({ run: step })]
  ])("when %s fails", (_, optionsWith) => {
    const startFailing = async (failures: number) => {
      vi.useFakeTimers()
      onTestFinished(() => void vi.useRealTimers())
      let attempts = 0
      const step = () => {
        if (++attempts <= failures) throw new Error(`attempt ${attempts} failed`)
        return 0
      }
      let outcome
      void testShards({ shards: 1, logger: quiet, run: () => {}, ...optionsWith(step) })
        .then(({ stop }) => stop().then(() => `resolved after ${Math.min(attempts, 3)} attempts`), String)
        .then((text) => (outcome = text))
      await vi.waitUntil(() => (vi.advanceTimersByTime(100), outcome), { interval: 1, timeout: 60_000 })
      return outcome
    }

    it("retries it", async () => expect(await startFailing(2)).toBe("resolved after 3 attempts"))
    it("rejects with the last error if that goes on", async () =>
      expect(await startFailing(Infinity)).toMatch(/attempt ([3-9]|\d\d) failed/))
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
    const { cluster } = await start({ handOver: 20, logger: quiet, run: () => new Promise(() => {}) })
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
