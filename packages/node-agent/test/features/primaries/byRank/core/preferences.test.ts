import { assert, describe, it } from "vitest"

import { objectionTo, preferenceIn } from "../../../../../src/features/primaries/byRank/core/preferences.ts"

/** `a` is the primary. */
const groupWith = (ranks, change = {}) => ({
  kind: "group",
  name: "main",
  rule: "promotion",
  leader: "a",
  copies: Array.from(Object.entries(ranks), ([member, rank]) => ({
    member,
    rank,
    canLead: member === "a" || rank !== undefined,
    state: "current",
    ...change[member]
  }))
})

describe("the preferred primary", () => {
  it("is the replica in sync with the best priority, if that is strictly better", () => {
    assert.strictEqual(preferenceIn(groupWith({ a: 30, b: 20, c: 10 }))?.to, "c")
    assert.strictEqual(preferenceIn(groupWith({ a: 30, b: 20, c: 10 }, { c: { state: "behind" } }))?.to, "b")
    assert.isUndefined(preferenceIn(groupWith({ a: 10, b: 10, c: 20 })))
  })

  it("is nobody if a priority is 0 or unknown, or the primary is down", () => {
    assert.isUndefined(preferenceIn(groupWith({ a: 30, b: undefined })))
    assert.isUndefined(preferenceIn(groupWith({ a: undefined, b: 10 })))
    assert.isUndefined(preferenceIn(groupWith({ a: 30, b: 10 }, { a: { state: "down" } })))
  })
})

describe("the way back", () => {
  const wanted = preferenceIn(groupWith({ a: 30, b: 10 }))
  const objection = ({ findings = [], ...known }) =>
    objectionTo(wanted, {
      reading: { findings },
      history: [],
      currentFor: () => 60_000,
      cooldownMillis: 60_000,
      ...known
    })

  it("opens once the replica has been in sync for the cooldown", () => {
    assert.isUndefined(objection({}))
    assert.include(objection({ currentFor: () => 59_999 }), "b has not been in sync")
  })

  it("stays closed after the Sentinels chose another server, until the next failover", () => {
    const missed = { group: "main", from: "c", to: "a", cause: { kind: "locality", reason: wanted.reason } }
    assert.include(objection({ history: [missed] }), "don't try again")
    const later = [
      { group: "main", to: "b" },
      { group: "main", to: "a" }
    ]
    assert.isUndefined(objection({ history: [missed, ...later] }))
  })

  it("stays closed while the primary could not follow its successor", () => {
    const finding = { level: "note", blocksRejoin: true, members: ["a"], summary: "no masterauth" }
    assert.strictEqual(objection({ findings: [finding] }), "no masterauth")
  })
})
