import { assert, it } from "@effect/vitest"

import { runShards } from "../../../src/runShards.ts"

it("a misspelt option is refused by name, beside the right ones", async () => {
  const options = { store: "sqlite::memory:", name: "rooms", shards: 4, capacty: 2 }
  const refusal = await runShards({ ...options, signal: new AbortController().signal }).then(
    ({ stop }) => stop(),
    String
  )
  assert.match(refusal ?? "", /runShards: capacty is not an option; the options are .*\. Did you mean capacity\?/)
})

it("an option that is undefined is unset", async () => {
  const names = "peers self stateFile lease storeOutage previousShards host port advertise plaintext secret ops probes"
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

const peers = { a: "http://127.0.0.1:1", b: "http://127.0.0.1:2", c: "http://127.0.0.1:3" }

it.each([
  [{ store: "sqlite::memory:", stateFile: "state" }, "stateFile is for peers"],
  [{ peers, self: "a", stateFile: "state", plaintext: true, host: "127.0.0.1" }, "host is for a store"],
  [{ peers, self: "a", stateFile: "state" }, "secret is needed with peers"]
])("refuses %j", async (place, expected) => {
  assert.include(await runShards({ name: "rooms", shards: 4, ...place }).then(String, String), expected)
})
