import { assert, describe, it } from "@effect/vitest"

import {
  backgroundAgeMillis,
  countEarlyChecks,
  gistOf,
  keptMillis,
  restAfterCheck
} from "../../../../src/features/groups/core/watchPace.ts"
import { blind, observation } from "./observations.ts"

const size = { heartbeatMillis: 1000, groups: 1, agents: 50 }
const rest = (hasNewProblem: boolean) => restAfterCheck(size, { earlyChecks: 0, hasNewProblem })
const hinting = { ...observation("n2"), hints: true }
const ages = (isReadSingly) => [1, 45, 100, 1000].map((groups) => backgroundAgeMillis({ groups, isReadSingly }))

describe("the watch over the store", () => {
  it("polls at once after news, and confirms a problem two heartbeats later", () => {
    assert.deepStrictEqual(rest(false), { leastMillis: 20, mostMillis: 10_000 })
    assert.deepStrictEqual(rest(true), { leastMillis: 2000, mostMillis: 2000 })
  })

  it("takes its usual rest after five early polls", () => {
    assert.strictEqual(countEarlyChecks(size, 4, 2000), 5)
    assert.strictEqual(countEarlyChecks(size, 5, 10_000), 0)
    assert.strictEqual(restAfterCheck(size, { earlyChecks: 5, hasNewProblem: true }).leastMillis, 10_000)
  })

  it("keeps no observations while an agent is unreachable or promises no hints", () => {
    assert.strictEqual(keptMillis([hinting], 1, 0), 10_000)
    assert.strictEqual(keptMillis([hinting], 2, 0), 0)
    assert.strictEqual(keptMillis([hinting, observation("n3")], 2, 0), 0)
  })

  it("keeps the observations of many groups for longer", () => {
    const groups = Array.from({ length: 300 }, () => hinting.groups).flat()
    assert.strictEqual(keptMillis([{ ...hinting, groups }], 1, 0), 30_000)
  })

  it("reads groups less often if each takes requests of its own, but a few as often as a user may ask", () => {
    assert.deepStrictEqual(ages(true), [1000, 9000, 10_000, 20_000])
    assert.deepStrictEqual(ages(false), [1000, 1000, 2000, 20_000])
  })

  it("takes a new leader or an unreachable engine for news, but not a write", () => {
    const gist = gistOf(observation("n1"))
    assert.strictEqual(gistOf(observation("n1", "n1", { applied: 9, costs: { n1: 2 } })), gist)
    assert.notStrictEqual(gistOf(observation("n1", "n1", { leader: "n2" })), gist)
    assert.notStrictEqual(gistOf(blind("n1")), gist)
  })
})
