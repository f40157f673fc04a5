import { assert, it } from "@effect/vitest"

import { runShards } from "../../src/runShards.ts"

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
