import { Effect } from "effect"
import { expect, it } from "vitest"

import { configFrom } from "../AgentConfig.ts"

const read = (more) => Effect.runPromise(configFrom({ cluster: "c", node: { id: "n1" }, ...more }))

it.each([
  [{ strategy: "voters" }, "leased"],
  [{ strategy: "leased" }, "leased"],
  [{ strategy: "store", store: "sqlite:x.db" }, "lease"],
  [{ strategy: "lease", store: "sqlite:x.db" }, "lease"]
])("%j is the strategy that other agents know as %s", async (election, strategy) => {
  expect((await read({ election })).election.strategy).toBe(strategy)
})

it("lists the names that users write", async () => {
  await expect(read({ election: { strategy: "raft" } })).rejects.toThrow("one of voters, quorum, store, none")
  await expect(read({ backend: { kind: "redis" } })).rejects.toThrow("valkey (also for Redis)")
})
