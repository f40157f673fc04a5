import { join } from "node:path"

import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { describeSeed } from "../../src/deployments/report.ts"
import { hasPassed, runSeeds } from "../../src/deployments/runSeeds.ts"

const suite = "the trial of deployments"
const gates = [requireCapability("network-namespaces", suite), requireEngine("valkey", suite)]
const program = join(process.env["COTERIE_PROGRAMS"] ?? "", "coterie.js")

it.live.skipIf(gates.some(({ available }) => !available))(
  "a restart by host loses no write if the Sentinels know the primary by name, and themselves by address",
  () =>
    Effect.gen(function* () {
      const settings = ["one-name", "by-host", "no-persistence"]
      const plan = { engine: "sentinel", seed: 0, settings, steps: ["restart"] }
      const [result] = yield* runSeeds({ plans: [plan], parallel: 1, program, reduces: false })
      assert.isTrue(hasPassed(result), describeSeed(result))
      // A refusal would break no demand either.
      assert.deepStrictEqual(
        result.outcomes.map(({ code }) => code),
        [0, 0],
        describeSeed(result)
      )
    }),
  600_000
)
