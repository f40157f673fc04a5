/** What outlives a stop of all processes. `hostsHere` fails a test in which a token falls. */
import { setTimeout } from "node:timers/promises"

import { freePorts } from "@coterie/tools-engines"
import { expect, it } from "vitest"

import { hostsHere, until } from "../../support/hostsHere.ts"

it("after an orderly stop, shards run without waiting for a lease", async () => {
  const { runs, start } = hostsHere()
  // `until` gives up long before the lease of b has ended.
  for (const [self, lease] of Object.entries({ a: "1 second", b: "10 minutes", c: "10 minutes" })) {
    const host = await start(self, { lease, expect: 1 })
    await until(() => runs(self) === 4)
    await host.stop()
  }
  expect(runs("c")).toBe(0)
})

it("tokens rise after the store was emptied", async () => {
  const { runs, sql, start } = hostsHere()
  const first = await start("a")
  await first.ready()
  await first.stop()
  sql("DELETE FROM coterie_lease")
  // Terms count seconds.
  await setTimeout(1000)
  await (await start("b")).ready()
  expect(runs("b")).toBe(4)
})

it("peers refuse another number of shards, unless it names the earlier one", async () => {
  const { runs, start } = hostsHere()
  const ports = await freePorts(3)
  const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
  const startAll = (options) => Promise.all(Object.keys(peers).map((self) => start(self, { peers, ...options })))
  const first = await startAll()
  await Promise.all(first.map(({ ready }) => ready()))
  await Promise.all(first.map(({ stop }) => stop()))
  await expect(start("a", { peers, shards: 6 })).rejects.toThrow(/the state file/)
  await startAll({ shards: 6, previousShards: 4 })
  await until(() => runs("a") + runs("b") + runs("c") === 6)
})
