import { assert, describe, it } from "vitest"

import { closedMillisOf, confirm, observe, type Tracker, untracked } from "../../../src/reads/core/closedTime.ts"

const at = (position: number | undefined, run = "a", lastChange = String(position)) => ({
  position,
  run,
  lastChange
})

/** Rounds by when they began and what they confirmed. */
const confirmAll = (tracker: Tracker, ...rounds: ReadonlyArray<readonly [number, number]>) =>
  rounds.reduce((state, [beganMillis, position]) => confirm(state, { beganMillis, position }), tracker)

describe("the closed timestamp", () => {
  it("is the start of the newest round that the replica has applied, in whatever order the rounds ended", () => {
    const tracker = observe(confirmAll(untracked, [200, 7], [100, 5], [300, 9]), at(8))
    assert.strictEqual(tracker.closedMillis, 200)
    assert.strictEqual(observe(confirmAll(tracker, [150, 6]), at(8)).closedMillis, 200)
    assert.strictEqual(observe(tracker, at(9)).closedMillis, 300)
  })

  it.each([
    ["restarts", at(5, "b")],
    ["goes back", at(4)],
    ["reports no position", at(undefined)]
  ])("is lost when the replica %s", (_, observation) => {
    const tracker = confirmAll(observe(confirmAll(untracked, [100, 5]), at(5)), [200, 6])
    const next = observe(tracker, observation)
    assert.deepStrictEqual([next.closedMillis, next.life], [-Infinity, tracker.life + 1])
  })

  it("keeps a bounded number of rounds, and closes again after a restore to a lower position", () => {
    const rounds = Array.from({ length: 1000 }, (_, index) => [index, 5000 + index] as const)
    const tracker = confirmAll(untracked, ...rounds, [1000, 3])
    assert.isAtMost(tracker.open.length, 64)
    assert.include(observe(tracker, at(3)), { closedMillis: 1000 })
  })

  it("renews a copy only by an observation after the one that closed", () => {
    const stamp = observe(confirmAll(untracked, [100, 5]), at(5))
    const closed = observe(confirmAll(stamp, [600, 6]), at(6, "a", "5"))
    assert.strictEqual(closedMillisOf(stamp, closed), 100)
    assert.strictEqual(closedMillisOf(stamp, observe(closed, at(6, "a", "5"))), 600)
    assert.strictEqual(closedMillisOf(stamp, observe(closed, at(6, "a", "6"))), 100)
  })
})
