import { assert, describe, it } from "@effect/vitest"

import { nextEvaluationMillis } from "../../../../src/placement/core/schedule/nextEvaluation.ts"
import { recordAttempt, recordWish, unguarded } from "../../../../src/placement/core/transfer/transferGuards.ts"
import { patient } from "../../../support/quorumViews.ts"

const waiting = { target: "b", gainMillis: 9 }
const wanting = recordWish(unguarded, "b", 0)
const at = (nowMillis: number, sinceMillis = nowMillis) => ({ nowMillis, sinceMillis })

describe("the next evaluation of a group", () => {
  it("judges a wish evenly over the time for which it must hold", () => {
    const notPersistent = {
      _tag: "notPersistent",
      ...waiting,
      evaluations: 1,
      remainingMillis: 60_000
    } as const
    assert.strictEqual(nextEvaluationMillis(notPersistent, wanting, patient, at(0)), 30_000)
    const enough = recordWish(recordWish(wanting, "b", 30_000), "b", 40_000)
    const last = { ...notPersistent, evaluations: 3, remainingMillis: 20_000 }
    assert.strictEqual(nextEvaluationMillis(last, enough, patient, at(40_000)), 60_000)
  })
  it("comes when a wait is over, five seconds later at the earliest", () => {
    const settling = { _tag: "settling", ...waiting, remainingMillis: 12_000 } as const
    assert.strictEqual(nextEvaluationMillis(settling, wanting, patient, at(0)), 12_000)
    assert.strictEqual(nextEvaluationMillis({ ...settling, remainingMillis: 1 }, wanting, patient, at(0)), 5000)
  })
  it("asks a failing engine again after as long as it has been failing", () => {
    const electing = { _tag: "electing" } as const
    const times = [0]
    for (const now of times) {
      if (times.length < 6) times.push(nextEvaluationMillis(electing, unguarded, patient, at(now, 0)))
    }
    assert.deepStrictEqual(times, [0, 5000, 10_000, 20_000, 40_000, 80_000])
  })
  it("follows leadership that is on its way", () => {
    const attempt = { from: "a", to: "b", term: 1, atMillis: 0, voluntary: true }
    const moving = recordAttempt(unguarded, attempt, 0)
    const elsewhere = { _tag: "notLeader", leader: "a" } as const
    assert.strictEqual(nextEvaluationMillis(elsewhere, moving, patient, at(1000)), 6000)
    assert.strictEqual(nextEvaluationMillis(elsewhere, moving, patient, at(60_000)), Infinity)
    assert.strictEqual(nextEvaluationMillis(elsewhere, unguarded, patient, at(1000)), Infinity)
  })
  it("otherwise comes with the next pass", () => {
    for (const reason of [{ _tag: "preferred" }, { _tag: "singleVoter" }, { _tag: "paused" }] as const)
      assert.strictEqual(nextEvaluationMillis(reason, unguarded, patient, at(0)), Infinity)
  })
})

it("after the start, a small gain is evaluated again the later, the more groups there are", () => {
  const small = { _tag: "gainTooSmall", best: "b", gainMillis: 1, neededMillis: 5 }
  const pauseWith = (groups) => nextEvaluationMillis(small, unguarded, patient, { ...at(0), isStarting: true, groups })
  assert.deepStrictEqual([1, 30, 300].map(pauseWith), [10_000, 10_000, 90_000])
})
