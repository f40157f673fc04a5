import { assert, describe, it } from "vitest"

import { brokenPromises } from "../../../src/replicas/core/brokenPromises.ts"

const reading = (askedMs, voters, learners = []) => ({ askedMs, voters: voters.split(" "), learners })

/** n1 is replaced by n4, in the right order. */
const move = {
  group: "t1",
  acknowledgedMs: [0, 1000, 2000],
  lost: 0,
  differences: [],
  lastCopies: [],
  foreignMembers: [],
  readings: [reading(0, "n1 n2 n3"), reading(1000, "n1 n2 n3", ["n4.a"]), reading(2000, "n2 n3 n4.a")],
  deletions: [{ name: "n1", atMs: 1500 }]
}
const join = { firstMoveMs: 1000, settledMs: 9000, counts: [8, 7, 7, 7, 7], moves: 8, longestPauseMs: 300 }

const judge = (group, rest = {}) =>
  brokenPromises({
    groups: [{ ...move, ...group }],
    outages: [],
    join,
    moves: 8,
    unsettled: undefined,
    ...rest
  })

const outOf = (node) => ({ outages: [{ node, fromMs: 0, toMs: 900 }] })
const out = (...ends) => ({
  outages: ends.map((toMs, index) => ({ node: `n${index + 1}`, fromMs: 0, toMs }))
})

describe("the judge of the trial of replicas", () => {
  it("passes a move in the right order, and a join with one move to spare", () => {
    assert.deepStrictEqual(judge({}), [])
  })

  it("passes on what a voter lacks, and that the cluster did not come to rest", () => {
    assert.deepStrictEqual(
      judge(
        { differences: ["the voter n2 of t1 lacks 2 acknowledged writes"] },
        { unsettled: "n1 is no member of t1" }
      ),
      ["the voter n2 of t1 lacks 2 acknowledged writes", "n1 is no member of t1"]
    )
  })

  it("finds a group whose client has stopped without one acknowledged write", () => {
    assert.deepStrictEqual(judge({ acknowledgedMs: [60_000] }), ["t1 never took a write"])
  })

  it.each(["n1", "n4.a"])("finds that the data of %s was deleted before a reading that lists it", (name) => {
    assert.deepStrictEqual(judge({ deletions: [{ name, atMs: 500 }] }), [
      `the data of ${name} was deleted at 0.5 s, while it was a member of t1`
    ])
  })

  it("finds that a member was deleted after the group's last reading", () => {
    assert.deepStrictEqual(judge({ deletions: [{ name: "n2", atMs: 2500 }] }), [
      "the data of n2 was deleted at 2.5 s, while it was a member of t1"
    ])
  })

  it("lets a replica with writes that a recovery gave up be deleted only once it is discarded", () => {
    assert.deepStrictEqual(judge({ lastCopies: [{ name: "n1", fromMs: 0, toMs: 1400 }] }), [])
    assert.match(
      judge({ lastCopies: [{ name: "n1", fromMs: 0, toMs: 1600 }] }).join(),
      /^the data of n1 was deleted at 1\.5 s, .* nobody had discarded it$/
    )
  })

  it("finds that a foreign member was gone before the operator removed it", () => {
    const readings = [reading(1000, "n1 n2 n3", ["reader"]), reading(2000, "n1 n2 n3")]
    const until = (toMs) => ({
      readings,
      deletions: [],
      foreignMembers: [{ name: "reader", fromMs: 0, toMs }]
    })
    assert.deepStrictEqual(judge(until(1500)), [])
    assert.deepStrictEqual(judge(until(2500)), ["reader was removed from t1, though it is named after no node"])
  })

  it("lets only a voter that was out be removed before its successor votes", () => {
    const readings = [reading(0, "n1 n2 n3"), reading(1000, "n2 n3")]
    assert.deepStrictEqual(judge({ readings }, outOf("n1")), [])
    assert.deepStrictEqual(judge({ readings }, outOf("n2")), [
      "t1 was left with 2 voters at 1.0 s, though n1 was healthy"
    ])
  })

  it("excuses a long pause only while two nodes are out at once", () => {
    const paused = { acknowledgedMs: [0, 30_000] }
    assert.deepStrictEqual(judge(paused, out(60_000, 20_000)), [])
    assert.match(judge(paused, out(60_000, 10_000)).join(), /^t1 took no write for 20\.0 s/)
    assert.match(judge(paused, out(60_000)).join(), /^t1 took no write for 30\.0 s/)
  })

  it("finds uneven counts and needless moves after the join", () => {
    assert.deepStrictEqual(judge({}, { join: { ...join, counts: [8, 8, 7, 7, 6], moves: 9 } }), [
      "after the join, the nodes hold 8/8/7/7/6 replicas",
      "the join took 9 moves, but 7 are enough"
    ])
  })
})
