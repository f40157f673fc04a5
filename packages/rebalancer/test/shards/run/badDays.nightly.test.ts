/** Mistakes and bad days of `runShards`, on real sockets and a real SQLite file. */
import { setTimeout as sleep } from "node:timers/promises"

import { assert, describe, it } from "vitest"

import { shardOfKey, type ShardsStopped } from "../../../src/runShards.ts"
import { hostsHere, until } from "../../support/hostsHere.ts"

describe("the number of shards", () => {
  it("is remembered after a full stop, and changes only with previousShards", async () => {
    const { sql, start } = hostsHere()
    const remembered = () => sql("SELECT holder FROM coterie_lease WHERE name = 'rooms#shards'")[0]?.["holder"]
    const refusal = (options: object) => start("refused", options).then(() => "accepted", String)
    const first = await start("a")
    await first.ready()
    await until(() => remembered() === "4")
    await first.stop()
    assert.match(await refusal({ shards: 8 }), /shards is 8, but the store remembers 4 .* previousShards: 4/)
    assert.match(await refusal({ shards: 8, previousShards: 5 }), /remembers 4/)

    // The first write of the new number loses its compare-and-swap.
    sql("CREATE TABLE lost (name)")
    sql(`CREATE TRIGGER lose BEFORE UPDATE ON coterie_lease WHEN NEW.name = 'rooms#shards' AND NOT EXISTS (SELECT * FROM lost)
      BEGIN INSERT INTO lost VALUES (NEW.name); SELECT RAISE(IGNORE); END`)
    const second = await start("b", { shards: 8, previousShards: 4 })
    await second.ready()
    assert.strictEqual(second.ownerOf("cart-3")?.shard, shardOfKey("cart-3", 8))
    await until(() => remembered() === "8")
    assert.lengthOf(sql("SELECT * FROM lost"), 1)
    assert.match(await refusal({ shards: 4 }), /remembers 8/)
  })

  it("does not change while a process runs with the previous one", async () => {
    const { sql, start, warnings } = hostsHere()
    await (await start("a")).ready()
    await until(() => sql("SELECT * FROM coterie_lease WHERE name = 'rooms#shards'").length > 0)
    await start("b", { shards: 8, previousShards: 4 })
    await until(() => warnings.some((warning) => warning.includes("started with 8 of them, the others with 4")))
    assert.strictEqual(sql("SELECT holder FROM coterie_lease WHERE name = 'rooms#shards'")[0]?.["holder"], "4")
  })
})

it("shards resume when a process with another number takes the lease, and all leases run out", async () => {
  const { runs, sql, start, warnings } = hostsHere()
  await (await start("a")).ready()
  sql("UPDATE coterie_lease SET holder = NULL WHERE name = 'rooms'")
  await start("b", { shards: 8, previousShards: 4 })
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1800)
  await until(() => warnings.some((warning) => warning.includes("same number")) && runs("a") + runs("b") > 0)
  assert.include([runs("a"), runs("b")], 0)
})

it.each(["coordinator", "other"])("a second process with the name of the %s says so", async (self) => {
  const { start } = hostsHere()
  const said: Array<string> = []
  const warn = (_: object, message: string) => void said.push(message)
  await (await start("coordinator")).ready()
  await (await start("other")).ready()
  await start(self, { logger: { info: () => {}, warn, error: warn } })
  await until(() => said.some((line) => line.includes("another process")))
  assert.match(said.join("\n"), /another process uses this (process|node)'s name/)
})

it("a process whose work fails after a while gives its shards back, and never becomes ready", async () => {
  const { runs, start, warnings } = hostsHere()
  await (await start("old")).ready()
  const broken = await start("new", { run: () => sleep(700).then(() => Promise.reject(new Error("broken"))) })
  let isReady = false
  broken.ready().then(() => (isReady = true), String)
  await until(() => warnings.some((warning) => warning.includes("goes back")) && runs("old") === 4)
  await (await start("mended")).ready()
  assert.isAbove(runs("mended"), 0)
  assert.isFalse(isReady)
})

it("a second process with one name does not coordinate, and takes part once the first has stopped", async () => {
  const { runs, sql, start } = hostsHere()
  // If the lease expired in a stall, a twin would coordinate too early.
  const patient = { lease: "5 seconds" } as const
  const coordinator = await start("coordinator", patient)
  await coordinator.ready()
  const first = await start("twin", patient)
  await until(() => runs("twin") === 2)
  const conflicts = () => Number(/^coterie_swim_conflicts_total (\d+)/m.exec(first.metrics())?.[1] ?? 0)
  const before = conflicts()
  const second = await start("twin", patient)
  // The second has found its name taken, and has tried again. All hosts here share their metrics.
  await until(() => conflicts() >= before + 2)
  await first.ready()
  const address = ["a", "b", "c", "d", "e", "f"].map(first.ownerOf).find((one) => one?.owner === "twin")?.address
  await coordinator.stop()
  const holders = () => JSON.stringify(sql("SELECT holder FROM coterie_lease"))
  await until(() => holders().includes("twin@"))
  assert.include(holders(), `twin@${address}`)
  await first.stop()
  await second.ready()
  assert.strictEqual(runs("twin"), 4)
})

it("ready() rejects only after the stop, so that a program that awaits it hands its shards over", async () => {
  const host = await hostsHere().start("a", { expect: 2 })
  const events: Array<string> = []
  const ended = host.ended.then(() => events.push("ended"))
  const ready = host.ready().catch(({ _tag }: ShardsStopped) => events.push(_tag))
  await Promise.all([host.stop(), ended, ready])
  assert.deepStrictEqual(events, ["ended", "ShardsStopped"])
})

it("a process says so when its shards stop for want of the store", async () => {
  const { runs, sql, start, warnings } = hostsHere()
  await (await start("a")).ready()
  sql("CREATE TRIGGER down BEFORE UPDATE ON coterie_lease BEGIN SELECT RAISE(FAIL, 'down'); END")
  await until(() => runs("a") === 0)
  assert.lengthOf(
    warnings.filter((warning) => warning.includes("is stopping its shards")),
    1
  )
})
