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
import { seedCount } from "../seedCount.ts"

const named = (name: string): ShardScenario => {
  const scenario = scenarios.find((one) => one.name === name)
  if (scenario === undefined) throw new Error(`no scenario ${name}`)
  return scenario
}

describe("every shard runs in exactly one process", () => {
  for (const scenario of scenarios) {
    const isCostly = scenario.state !== undefined || scenario.outageMillis !== undefined
    const cost = forgetfulOutages.includes(scenario) ? 50 : isCostly ? 5 : 1
    const runs = seedCount(Math.ceil((scenario.isWild ? 150 : 15) / cost))
    it(`${scenario.name}, ${runs} seeds`, () => {
      const options = { runs, firstSeed: 1, nodes: undefined, broken: undefined }
      for (const row of shardReport({ ...options, scenarios: [scenario] })) assert.isUndefined(row.failure, replay(row))
    })
  }

  it("and has a standby after it went to its standby in place of a host that still ran its finalizers", () => {
    assert.isUndefined(runShards({ scenario: named("chaos with copies"), seed: 8108 }).broken)
  })

  it("in the same course of events for the same seed", () => {
    const [first, second] = [7, 7].map((seed) => runShards({ scenario: named("chaos"), seed }))
    assert.deepStrictEqual(first, second)
  })
})

const seedsMax = 2000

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
const firstSeeds: Partial<Record<BrokenRule, number>> = {
  vacancy: 9,
  listed: 13,
  bound: 27,
  covered: 7,
  drop: 10,
  followerRun: 10
}

/** The first of many runs that fails without the rule. */
const firstFailure = (broken: BrokenRule): string | undefined => {
  for (let seed = firstSeeds[broken] ?? 1; seed <= seedsMax; seed++) {
    const failure = runShards({ scenario: named(shownBy[broken] ?? "chaos"), seed, broken }).broken
    if (failure !== undefined) return failure
  }
  return undefined
}

describe("a run fails without the rule", () => {
  for (const rule of ruleNames) it(`${rule}: ${rules[rule]}`, () => assert.isDefined(firstFailure(rule)))
})
