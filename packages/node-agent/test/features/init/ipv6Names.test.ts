/** A listener takes IPv6 only for a name that has no IPv4 address. */
import dns from "node:dns/promises"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { afterEach, assert, beforeEach, it, onTestFinished, vi } from "@effect/vitest"
import { Effect } from "effect"

import { portAddresses } from "../../../src/features/processHost/forwarder/groupPorts.ts"
import { callProgram } from "../../cli/callProgram.ts"

const families = { "six.test": [6], "six2.test": [6], "both.test": [6, 4] }

let resolver
beforeEach(() => {
  resolver = vi.spyOn(dns, "lookup").mockImplementation(async (name) => {
    if (!(name in families)) throw new Error("ENOTFOUND")
    return families[name].map((family) => ({ family }))
  })
  syncBuiltinESMExports()
})
afterEach(() => {
  resolver.mockRestore()
  syncBuiltinESMExports()
})

it("init and join choose the agent's listeners by its name", async () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-ipv6-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const line of [
    "init --platform etcd --tls --node n1=six.test --node n2=both.test --node n3=unknown.test",
    `join n4 --like ${folder}/n2/coterie.yaml --host six2.test --tls`
  ])
    assert.include(await callProgram(`${line} --folder ${folder}`), { code: 0 })
  const listenersOf = (id) =>
    readFileSync(`${folder}/${id}/coterie.yaml`, "utf8")
      .match(/(\[::]|0\.0\.0\.0)(?=:748)/g)
      .join(" ")
  assert.deepStrictEqual(["n1", "n2", "n3", "n4"].map(listenersOf), [
    "[::] [::]",
    "0.0.0.0 0.0.0.0",
    "0.0.0.0 0.0.0.0",
    "[::] [::]"
  ])
})

it.live("a group's port follows its machine's name, unless replicas.host.listen is set", () =>
  Effect.gen(function* () {
    const hosts = ["six.test", "both.test", "10.0.0.1", "unknown.test"]
    const addressOf = yield* portAddresses({})
    const addresses = yield* Effect.forEach(hosts, addressOf)
    assert.deepStrictEqual(addresses, [
      { host: "::", isHostGuessed: false },
      { host: "0.0.0.0", isHostGuessed: false },
      { host: "10.0.0.1", isHostGuessed: false },
      { host: "0.0.0.0", isHostGuessed: true }
    ])
    const configured = yield* portAddresses({ listen: "0.0.0.0" })
    assert.deepStrictEqual(yield* configured("six.test"), { host: "0.0.0.0", isHostGuessed: false })
  })
)
