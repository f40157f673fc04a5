import { assert, it } from "@effect/vitest"

import { bestAnswer, quietMillis, restMillis } from "../../../../src/strategies/followed/core/following.ts"

const voters = ["n0", "n1", "n2"]
const members = (count: number) => Array.from({ length: count }, (_, index) => ({ id: `n${index}`, state: "alive" }))
const sure = { leader: "n0", term: 4, quorum: { alive: 3, needed: 2, present: true }, hints: true }
const cutOff = { ...sure, leader: null, quorum: { alive: 1, needed: 2, present: false } }

it("the calm lasts a second per living member, and a minute at most", () => {
  assert.strictEqual(quietMillis(sure, voters, [...members(10), { id: "gone", state: "dead" }]), 10_000)
  assert.strictEqual(quietMillis(sure, voters, members(500)), 60_000)
})

it("there is no calm where a hint might not come", () => {
  assert.isUndefined(quietMillis({ ...sure, hints: false }, voters, members(10)))
  assert.isUndefined(quietMillis({ ...sure, leader: null }, voters, members(10)))
  assert.isUndefined(quietMillis({ ...sure, quorum: { ...sure.quorum, alive: 2 } }, voters, members(10)))
  assert.isUndefined(quietMillis(sure, voters, [...members(2), { id: "n2", state: "suspect" }]))
})

it("all followers together ask about 100 times a second at most", () => {
  assert.deepStrictEqual([restMillis(1000, members(50)), restMillis(1000, members(500))], [1000, 5000])
})

it("a sure answer counts, then the newest term, then an answer that names a leader", () => {
  const newer = { ...cutOff, term: 5 }
  const naming = { ...cutOff, leader: "n1" }
  assert.strictEqual(bestAnswer([sure, newer]), sure)
  assert.strictEqual(bestAnswer([newer, naming]), newer)
  assert.isUndefined(bestAnswer([]))
})
