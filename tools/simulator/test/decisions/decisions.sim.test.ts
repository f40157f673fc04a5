/**
 * What operators decide, as the voters of the real election keep it under faults. The nightly run has twenty times the
 * seeds.
 */
import { assert, describe, it } from "@effect/vitest"

import { leftOutRules } from "../../src/decisions/NotingNode.ts"
import { restless } from "../../src/decisions/restless.ts"
import { runNote } from "../../src/decisions/run.ts"
import { type Scenario, scenarios, withoutClones } from "../../src/election/scenarios.ts"
import { findFrom, searchSeeds, seedsFrom } from "../seedCount.ts"

const chaos = withoutClones(scenarios.find(({ name }) => name === "chaos") as Scenario)

const brokenIn = (scenario: Scenario, nodes: number) =>
  searchSeeds(8).flatMap((seed) => {
    const { broken } = runNote({ scenario, nodes, seed })
    return broken === undefined ? [] : [`seed ${seed}: ${broken}`]
  })

describe("decisions under faults", () => {
  for (const scenario of [chaos, restless]) {
    for (const nodes of [1, 3, 4, 5]) {
      it(`are never lost once confirmed, and never come up late: ${scenario.name}, ${nodes} nodes`, () => {
        assert.deepStrictEqual(brokenIn(scenario, nodes), [])
      })
    }
  }

  it("are confirmed all the time", () => {
    for (const seed of seedsFrom(1, 2)) {
      assert.isAbove(runNote({ scenario: chaos, nodes: 3, seed }).changes, 500)
      assert.isAbove(runNote({ scenario: restless, nodes: 3, seed }).changes, 5)
    }
  })
})

it.for(Object.entries(leftOutRules))("a run fails without the rule %s: %s", ([without]) => {
  assert.isDefined(findFrom(1, (seed) => runNote({ scenario: restless, nodes: 3, seed, without }).broken))
})
