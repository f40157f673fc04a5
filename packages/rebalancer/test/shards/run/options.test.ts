import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { freePorts } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { vi } from "vitest"

import { runShards } from "../../../src/runShards.ts"

it("a misspelt option is refused by name, beside the right ones", async () => {
  const options = { store: "sqlite::memory:", name: "rooms", shards: 4, capacty: 2 }
  const refusal = await runShards({ ...options, signal: new AbortController().signal }).then(
    ({ stop }) => stop(),
    String
  )
  assert.match(
    refusal ?? "",
    /runShards: capacty is not an option; the options are advertise, backpressureCpu, capacity, /
  )
})

it("an option that is undefined is unset", async () => {
  const names = "peers self stateFile lease storeOutage previousShards host port advertise sealed secret ops probes"
    .concat(" capacity load backpressureCpu expect standbys zone warmUp loadsAtOnce state run schema logger")
    .split(" ")
  const unset = Object.fromEntries(names.map((name) => [name, undefined]))
  const signal = new AbortController().signal
  const shards = await runShards({
    ...unset,
    store: "sqlite::memory:",
    name: "rooms",
    shards: 4,
    handOver: 100,
    signal
  })
  assert.isUndefined(await shards.stop())
})

it("an option that only the other kind of place uses gets a warning", async () => {
  const log = vi.spyOn(console, "log").mockReturnValue()
  const folder = await mkdtemp(join(tmpdir(), "coterie-options-"))
  try {
    const ports = await freePorts(3)
    const peers = Object.fromEntries(ports.map((port, index) => [`p${index}`, `http://127.0.0.1:${port}`]))
    const common = {
      name: "rooms",
      shards: 4,
      handOver: 100,
      stateFile: join(folder, "state"),
      signal: new AbortController().signal
    }
    for (const place of [{ store: "sqlite::memory:" }, { peers, self: "p0", host: "127.0.0.1" }])
      await (await runShards({ ...common, ...place })).stop()
    assert.match(log.mock.calls.flat().join(" "), /ignores stateFile[^]*ignores host/)
  } finally {
    log.mockRestore()
    await rm(folder, { recursive: true })
  }
})
