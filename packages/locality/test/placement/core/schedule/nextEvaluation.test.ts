import { assert, describe, it } from "@effect/vitest"

import { lookAgainMillis } from "../../../../src/placement/core/schedule/nextEvaluation.ts"
import { recordAttempt, recordWish, unguarded } from "../../../../src/placement/core/transfer/transferGuards.ts"
import { patient } from "../../../support/quorumViews.ts"

const waiting = { target: "b", gainMillis: 9 }
const wanting = recordWish(unguarded, "b", 0)
const at = (nowMillis: number, sinceMillis = nowMillis) => ({ nowMillis, sinceMillis })

describe("the next look at a group", () => {
  it("judges a wish evenly over the time for which it must hold", () => {
    const notPersistent = {
      _tag: "notPersistent",
      ...waiting,
      evaluations: 1,
      remainingMillis: 60_000
    } as const
    assert.strictEqual(lookAgainMillis(notPersistent, wanting, patient, at(0)), 30_000)
    const enough = recordWish(recordWish(wanting, "b", 30_000), "b", 40_000)
    const last = { ...notPersistent, evaluations: 3, remainingMillis: 20_000 }
    assert.strictEqual(lookAgainMillis(last, enough, patient, at(40_000)), 60_000)
  })
  it("comes when a wait is over, five seconds later at the earliest", () => {
    const settling = { _tag: "settling", ...waiting, remainingMillis: 12_000 } as const
    assert.strictEqual(lookAgainMillis(settling, wanting, patient, at(0)), 12_000)
    assert.strictEqual(lookAgainMillis({ ...settling, remainingMillis: 1 }, wanting, patient, at(0)), 5000)
  })
  it("asks an engine in trouble again after as long as the trouble has lasted", () => {
    const electing = { _tag: "electing" } as const
    const looks = [0]
    for (const now of looks) {
      if (looks.length < 6) looks.push(lookAgainMillis(electing, unguarded, patient, at(now, 0)))
    }
    assert.deepStrictEqual(looks, [0, 5000, 10_000, 20_000, 40_000, 80_000])
  })
  it("follows leadership that is on its way", () => {
    const attempt = { from: "a", to: "b", term: 1, atMillis: 0, voluntary: true }
    const moving = recordAttempt(unguarded, attempt, 0)
    const elsewhere = { _tag: "notLeader", leader: "a" } as const
    assert.strictEqual(lookAgainMillis(elsewhere, moving, patient, at(1000)), 6000)
    assert.strictEqual(lookAgainMillis(elsewhere, moving, patient, at(60_000)), Infinity)
    assert.strictEqual(lookAgainMillis(elsewhere, unguarded, patient, at(1000)), Infinity)
  })
  it("otherwise comes with the next pass", () => {
    for (const reason of [{ _tag: "preferred" }, { _tag: "singleVoter" }, { _tag: "paused" }] as const)
      assert.strictEqual(lookAgainMillis(reason, unguarded, patient, at(0)), Infinity)
  })
})

it("after the start, a small gain is evaluated again the later, the more groups there are", () => {
  const small = { _tag: "gainTooSmall", best: "b", gainMillis: 1, neededMillis: 5 }
  const pauseWith = (groups) => lookAgainMillis(small, unguarded, patient, { ...at(0), isStarting: true, groups })
  assert.deepStrictEqual([1, 30, 300].map(pauseWith), [10_000, 10_000, 90_000])
})
