/** Mistakes and bad days of `runShards`, on real sockets and a real SQLite file. */
import { setTimeout as sleep } from "node:timers/promises"

import { assert, describe, it } from "vitest"

import { shardOfKey } from "../../src/runShards.ts"
import { hostsHere, until } from "../support/hostsHere.ts"

describe("the number of shards", () => {
  it("is remembered after a full stop, and changes only with previousShards", async () => {
    const { start } = hostsHere()
    const refusal = (options: object) => start("refused", options).then(() => "accepted", String)
    const first = await start("a")
    await first.ready()
    await first.stop()
    assert.match(await refusal({ shards: 8 }), /shards is 8, but the store remembers 4 .* previousShards: 4/)
    assert.match(await refusal({ shards: 8, previousShards: 5 }), /remembers 4/)

    const second = await start("b", { shards: 8, previousShards: 4 })
    await second.ready()
    assert.strictEqual(second.ownerOf("cart-3")?.shard, shardOfKey("cart-3", 8))
    assert.match(await refusal({ shards: 4 }), /remembers 8/)
  })

  it("does not change while a process runs with the previous one", async () => {
    const { sql, start, warnings } = hostsHere()
    await (await start("a")).ready()
    await start("b", { shards: 8, previousShards: 4 })
    await until(() =>
      warnings.some((warning) => warning.includes("started with 8 of them, the others with 4"))
    )
    assert.strictEqual(
      sql("SELECT holder FROM coterie_lease WHERE name = 'rooms#shards'")[0]?.["holder"],
      "4"
    )
  })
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
