/**
 * Shards under faults, with the real election under them; a failure prints the command that replays it. The nightly run
 * has twenty times the seeds, and `npm run sim -- shards --runs 10000` as many as you like.
 */
import { assert, describe, it } from "vitest"

import { type BrokenRule, ruleNames, rules } from "../../src/shards/brokenRules.ts"
import { replay } from "../../src/shards/cli.ts"
import { forgetfulOutages } from "../../src/shards/forgetfulOutages.ts"
import { shardReport } from "../../src/shards/report.ts"
import { runShards } from "../../src/shards/run.ts"
import { scenarios } from "../../src/shards/scenarios.ts"
import type { ShardScenario } from "../../src/shards/Stage.ts"
import { findFrom, firstSeed, seedCount } from "../seedCount.ts"

const named = (name: string): ShardScenario => {
  const scenario = scenarios.find((one) => one.name === name)
  if (scenario === undefined) throw new Error(`no scenario ${name}`)
  return scenario
}

describe("every shard runs in exactly one process", () => {
  for (const scenario of scenarios) {
    const isCostly = scenario.state !== undefined || scenario.outageMillis !== undefined
    const cost = forgetfulOutages.includes(scenario) ? 50 : isCostly ? 5 : 1
    const runs = seedCount(Math.ceil((scenario.isWild ? 80 : 10) / cost))
    it(`${scenario.name}, ${runs} seeds`, () => {
      const options = { runs, firstSeed, nodes: undefined, broken: undefined }
      for (const row of shardReport({ ...options, scenarios: [scenario] })) assert.isUndefined(row.failure, replay(row))
    })
  }

  it("in the same course of events for the same seed", () => {
    const [first, second] = [7, 7].map((seed) => runShards({ scenario: named("chaos"), seed }))
    assert.deepStrictEqual(first, second)
  })
})

/** The scenario that shows what a rule is for, where that is not "chaos". */
const shownBy: Partial<Record<BrokenRule, string>> = {
  higherTerm: "store is restored",
  sameTerm: "store is emptied",
  overlap: "lease is deleted",
  confirmed: "database is copied",
  onlyLeader: "database is copied",
  vacancy: "chaos at a store",
  confirm: "chaos with storeOutage",
  outage: "chaos with storeOutage",
  listed: "chaos with storeOutage",
  bound: "chaos with storeOutage",
  covered: "chaos with storeOutage",
  drop: "chaos with storeOutage",
  followerRun: "chaos with storeOutage",
  cover: "Redis restarts, with storeOutage",
  coverEnds: "replaced coordinator wakes at an empty Redis",
  settle: "Redis forgets a new coordinator",
  coverless: "Redis forgets a new coordinator, beside a shorter ttl",
  K1: "chaos with copies",
  K2: "chaos with copies",
  K5: "chaos with copies"
}

/** Where to begin, for rules that few seeds need. */
const knownSeeds: Partial<Record<BrokenRule, number>> = {
  check: 53,
  guard: 68,
  spentTokens: 6,
  sameTerm: 26,
  vacancy: 40,
  outage: 15,
  listed: 40,
  bound: 27,
  covered: 55,
  drop: 10,
  followerRun: 10,
  coverless: 30,
  K2: 5,
  K5: 10
}

it.for(ruleNames.map((rule) => [rule, rules[rule]] as const))("a run fails without the rule %s: %s", ([broken]) => {
  const scenario = named(shownBy[broken] ?? "chaos")
  assert.isDefined(findFrom(knownSeeds[broken] ?? 1, (seed) => runShards({ scenario, seed, broken }).broken, 200))
})
