import { expect, it } from "vitest"

import { configSchema } from "../../src/config/configSchema.ts"
import { decodeConfig } from "../../src/config/sources/decodeConfig.ts"
import { builtInFeatures } from "../../src/features/builtIn.ts"
import { primaries } from "../../src/features/primaries/feature.ts"
import { processHost } from "../../src/features/processHost/feature.ts"
import { replicas } from "../../src/features/replicas/feature.ts"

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
