/**
 * What operators decide, as the voters of the real election keep it under faults. The nightly run has twenty times the
 * seeds.
 */
import { assert, describe, it } from "@effect/vitest"

import type { LeftOutRule } from "../../src/decisions/NotingNode.ts"
import { restless } from "../../src/decisions/restless.ts"
import { runNote } from "../../src/decisions/run.ts"
import { type Scenario, scenarios, withoutClones } from "../../src/election/scenarios.ts"
import { seedCount } from "../seedCount.ts"

const chaos = withoutClones(scenarios.find(({ name }) => name === "chaos") as Scenario)

const seeds = (count: number) => Array.from({ length: count }, (_, index) => index + 1)

const brokenIn = (count: number, scenario: Scenario, nodes: number, without?: LeftOutRule) =>
  seeds(count).flatMap((seed) => {
    const { broken } = runNote({ scenario, nodes, seed, ...(without === undefined ? {} : { without }) })
    return broken === undefined ? [] : [`seed ${seed}: ${broken}`]
  })

describe("decisions under faults", () => {
  for (const scenario of [chaos, restless]) {
    for (const nodes of [1, 3, 4, 5]) {
      it(`are never lost once confirmed, and never come up late: ${scenario.name}, ${nodes} nodes`, () => {
        assert.deepStrictEqual(brokenIn(seedCount(15), scenario, nodes), [])
      })
    }
  }

  it("are confirmed all the time", () => {
    for (const seed of seeds(3)) {
      assert.isAbove(runNote({ scenario: chaos, nodes: 3, seed }).changes, 500)
      assert.isAbove(runNote({ scenario: restless, nodes: 3, seed }).changes, 5)
    }
  })
})

describe("the simulation notices a rule that is left out", () => {
  it("a leader that does not write again what it found", () => {
    assert.isNotEmpty(brokenIn(30, restless, 3, "writeAgain"))
  })

  it("voters that go on taking texts of earlier leaders", () => {
    assert.isNotEmpty(brokenIn(30, restless, 3, "promise"))
  })
})
