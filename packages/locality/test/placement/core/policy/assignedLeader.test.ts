import { assert, describe, it } from "@effect/vitest"

import type { QuorumView } from "../../../../src/placement/core/policy/QuorumView.ts"
import {
  changeVoter,
  farIds,
  farRtts,
  first,
  patient,
  reasonOf,
  type Rtts,
  targetOf,
  viewOf,
  watch
} from "../../../support/quorumViews.ts"

/** Writes cost 20 ms under `a` and `b`, 28 ms under `c`. */
const ids = ["a", "b", "c"]
const rtts: Rtts = [
  [0, 20, 28],
  [20, 0, 30],
  [28, 30, 0]
]

const given = (leader: string, id: string, maxDetourMillis: number, changes: Partial<QuorumView> = {}) =>
  viewOf(ids, rtts, leader, { assigned: { id, maxDetourMillis }, ...changes })

describe("a leader that a balancer wants elsewhere", () => {
  it("goes there while a write costs at most the detour more, whatever it gains", () => {
    const verdict = first(given("a", "c", 8))
    assert.deepInclude(verdict, { _tag: "Transfer", target: "c", gainMillis: -8, isAssigned: true })
    assert.deepStrictEqual(reasonOf(first(given("a", "c", 7.9)))?._tag, "gainTooSmall")
  })
  it("stays there, though another voter is faster", () => {
    assert.deepStrictEqual(reasonOf(first(given("c", "c", 8))), { _tag: "preferred", assigned: true })
    assert.strictEqual(targetOf(first(viewOf(ids, rtts, "c"))), "a", "without the balancer it would go")
  })
  it("leaves only when the detour is too long by what a transfer must gain, so noise moves nothing", () => {
    assert.strictEqual(reasonOf(first(given("c", "c", 3)))?._tag, "preferred")
    assert.strictEqual(targetOf(first(given("c", "c", 2.9))), "a")
  })
  it("goes straight to its place from a bad one", () => {
    const far = viewOf(farIds, farRtts, "far", { assigned: { id: "n3", maxDetourMillis: 10 } })
    assert.strictEqual(targetOf(first(far)), "n3")
  })
  it("never goes to a voter that may not lead, nor with an engine that cannot name a target", () => {
    for (const change of [{ alive: false }, { ineligible: "draining" }] as const) {
      const far = viewOf(farIds, farRtts, "far", { assigned: { id: "n3", maxDetourMillis: 10 } })
      assert.strictEqual(targetOf(first(changeVoter(far, "n3", change))), "n1")
    }
    assert.isUndefined(targetOf(first(given("a", "x", 1000))))
    assert.isUndefined(targetOf(first(given("a", "c", 8, { targeted: false }))))
  })
  it("waits as long as any other", () => {
    const views = [0, 30_000, 59_999, 60_000].map((nowMillis) => given("a", "c", 8, { nowMillis }))
    const { verdicts } = watch(views, patient)
    assert.deepStrictEqual(verdicts.map(targetOf), [undefined, undefined, undefined, "c"])
  })
  it("leaves a draining node for its place, else for the fastest", () => {
    const draining = { draining: true }
    assert.strictEqual(targetOf(first(given("a", "c", 8, draining))), "c")
    const slow: Rtts = [
      [0, 20, 60],
      [20, 0, 70],
      [60, 70, 0]
    ]
    const assigned = { id: "c", maxDetourMillis: 8 }
    assert.strictEqual(targetOf(first(viewOf(ids, slow, "a", { assigned, ...draining }))), "b")
  })
})
