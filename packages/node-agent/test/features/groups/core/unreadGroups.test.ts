import { assert, it } from "vitest"

import { unreadGroups } from "../../../../src/features/groups/core/unreadGroups.ts"
import { blind, observation, situation } from "./observations.ts"

const reasonsOf = (observations, { isAlive = true, unread = new Map() } = {}) =>
  unreadGroups({ ...situation(observations), unread }, "n1", isAlive).map(({ stays, waitsFor }) => stays ?? waitsFor)

const cut = (agent) => ({ ...observation(agent), unlisted: "discovery skips 3 of 8 groups" })
const unlisted = (kind) => ({ ...observation("n1"), groups: [], trouble: { kind, detail: "no list" } })

it("a node is not empty while the list that would show its groups is incomplete", () => {
  const reason = "n1 may lead further groups, because discovery skips 3 of 8 groups"
  assert.deepStrictEqual(reasonsOf([cut("n1"), observation("n2")]), [reason])
  assert.deepStrictEqual(reasonsOf([cut("n2")]), [reason])
  assert.isEmpty(reasonsOf([observation("n1"), cut("n2")]))
})

it("a node is not empty while its engine runs and does not say what it leads", () => {
  assert.match(reasonsOf([unlisted("TimedOut")]).join(), /^what n1 leads cannot be read; no list$/)
  assert.isEmpty(reasonsOf([unlisted("Unavailable")]))
  const awake = blind("n1", "TimedOut", { awake: true })
  assert.lengthOf(reasonsOf([awake]), 1)
  assert.isEmpty(reasonsOf([awake, observation("n2", "n2", { leader: "n2" })]))
  assert.isEmpty(reasonsOf([blind("n1", "Unavailable", { awake: false })]))
})

it("a node is not empty while its live agent's observation does not arrive", () => {
  const unread = new Map([["n1", "the reply is too large"]])
  assert.match(reasonsOf([observation("n2")], { unread }).join(), /too large/)
  assert.isEmpty(reasonsOf([observation("n2")], { unread, isAlive: false }))
})
