/** The leased election and its note while the list of voters changes. The nightly run has twenty times the seeds. */
import { assert, describe, it } from "vitest"

import { failureOf } from "../../src/election/report.ts"
import { runVoters } from "../../src/voters/run.ts"
import { type Rule, rules } from "../../src/voters/Stage.ts"
import { findFrom, searchSeeds } from "../seedCount.ts"

describe("while voters are replaced", () => {
  it.each([3, 5])("two never lead, no token falls and no override is lost: %i voters at first", (nodes) => {
    for (const seed of searchSeeds(20)) assert.isUndefined(failureOf(runVoters({ nodes, seed })), `seed ${seed}`)
  })

  it.each([3, 5])("a majority of %i elects although one of it missed the first list", (nodes) => {
    for (const seed of searchSeeds(10))
      assert.isUndefined(failureOf(runVoters({ nodes, seed, missesFirstList: true })), `seed ${seed}`)
  })

  it("the list changes all the time, also under faults", () => {
    assert.isAbove(runVoters({ nodes: 3, seed: 1 }).lists, 20)
  })

  it("without faults, a leader is missing for less than a lease", () => {
    const { gapMillis, lists } = runVoters({ nodes: 3, seed: 1, isCalm: true })
    assert.isAbove(lists, 40)
    assert.isBelow(gapMillis, 4000)
  })
})

/** A seed that fails without the rule, and how. */
const failures: Record<Rule, readonly [seed: number, broken: RegExp, missesFirstList?: boolean]> = {
  confirmedFirst: [31, /two lists have version/],
  listOnDisk: [1, /leads with token \d+ of/],
  oneVoterApart: [1, /comes up in term/],
  newTerm: [3, /comes up in term/],
  sameListForVotes: [1051, /and \w lead/],
  sameListForNote: [102, /comes up in term/],
  voteOfFolder: [48, /comes up in term/],
  founderVotes: [1, /elect no leader/, true],
  onlyFounder: [5, /leads with token \d+ after/, true]
}

it.each(rules)("the simulation fails without the rule %s, and passes with it", (without) => {
  const [known, broken, missesFirstList = false] = failures[without]
  const run = { nodes: 3, missesFirstList }
  const found = findFrom(known, (seed) => {
    const failure = failureOf(runVoters({ ...run, seed, without })) ?? ""
    if (!broken.test(failure)) return undefined
    assert.isUndefined(failureOf(runVoters({ ...run, seed })), `seed ${seed}`)
    return failure
  })
  assert.isDefined(found)
})
