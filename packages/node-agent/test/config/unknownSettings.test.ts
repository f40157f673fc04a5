import { Effect } from "effect"
import { expect, it } from "vitest"

import { decodeConfig } from "../../src/config/sources/decodeConfig.ts"
import { builtInFeatures } from "../../src/features/builtIn.ts"
import { primaries } from "../../src/features/primaries/feature.ts"
import { processHost } from "../../src/features/processHost/feature.ts"
import { replicas } from "../../src/features/replicas/feature.ts"
import { configSchema } from "../../src/runtime/configSchema.ts"
import { configFrom } from "../AgentConfig.ts"

const all = [...builtInFeatures, primaries, processHost, replicas]

const problems = (features, value) =>
  (decodeConfig(configSchema(features), { value, origins: new Map(), keys: new Map() }).failure ?? [])
    .map(({ message }) => message)
    .join("\n")

const settingsOf = ({ config = {}, elections = {}, engines = {} }) => [
  ...Object.entries(config).flatMap(([section, keys]) => Object.keys(keys).map((key) => ({ [section]: { [key]: 1 } }))),
  ...Object.keys(engines).flatMap((kind) => [{ backend: { kind } }, { backends: [{ name: "a", kind }] }]),
  ...Object.keys(elections).map((strategy) => ({ election: { strategy } }))
]

it.each(all.filter((feature) => settingsOf(feature).length > 0))(
  "an agent without $name names that feature for each of its settings",
  (feature) => {
    for (const value of settingsOf(feature))
      expect(problems(feature === processHost ? [replicas] : [], value)).toMatch(
        new RegExp(`needs the feature (\\w+ or )?${feature.name}\\b`)
      )
  }
)

it("a misspelt key blames no feature", () => {
  expect(problems(builtInFeatures, { locality: { modee: "act" } })).toContain("did you mean mode?")
})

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
