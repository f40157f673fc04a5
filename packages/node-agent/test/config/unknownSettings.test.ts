import { Effect } from "effect"
import { expect, it } from "vitest"

import { configFrom } from "../AgentConfig.ts"

const read = (more) => Effect.runPromise(configFrom({ cluster: "c", node: { id: "n1" }, ...more }))

it.each([
  [{ election: { strategy: "leased" } }, "leased is now called voters"],
  [{ election: { strategy: "lease", store: "sqlite:x.db" } }, "lease is now called store"],
  [{ election: { strategy: "quorum" } }, "switch all agents to voters while they run 1.8"],
  [{ api: { allowRemoteDrain: false } }, "api.allowRemoteDrain: is now called api.allowRemoteChanges"]
])("refuses the removed setting %j, and names its successor", async (setting, message) => {
  await expect(read(setting)).rejects.toThrow(message)
})

it("lists the values that a key accepts", async () => {
  await expect(read({ election: { strategy: "raft" } })).rejects.toThrow("one of voters, store, none")
  await expect(read({ backend: { kind: "redis" } })).rejects.toThrow("valkey (also for Redis)")
})
