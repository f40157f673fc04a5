import { assert, describe, it } from "vitest"

import { compareVoters } from "../../../src/replicas/core/compareVoters.ts"

const expected = { group: "t1", values: ["t1/0", "t1/2"], sent: 3, flags: ["-fk"] }
const sound = { name: "n1", values: ["t1/0", "t1/2"], command: ["rqlited", "-fk", "data"] }

const besideSound = (changes) => compareVoters(expected, [sound, { ...sound, name: "n2", ...changes }])

describe("the comparison of a group's voters", () => {
  it("passes a voter that already has a later write", () => {
    assert.deepStrictEqual(besideSound({ values: ["t1/0", "t1/2", "t1/3"] }), [])
  })

  it("finds an acknowledged write that only a follower lacks", () => {
    assert.deepStrictEqual(besideSound({ values: ["t1/0"] }), ["the voter n2 of t1 lacks 1 acknowledged writes"])
  })

  it("finds voters that differ in a write that was not acknowledged", () => {
    assert.deepStrictEqual(besideSound({ values: ["t1/0", "t1/1", "t1/2"] }), [
      "the voter n1 of t1 lacks 1 unacknowledged writes that another voter has"
    ])
  })

  it("finds another group's writes", () => {
    assert.deepStrictEqual(besideSound({ values: ["t1/0", "t1/2", "t12/1"] }), [
      "the voter n2 of t1 holds 1 writes of another group"
    ])
  })

  it("finds a flag that a voter has lost", () => {
    assert.deepStrictEqual(besideSound({ command: ["rqlited", "data"] }), ["the voter n2 of t1 runs without -fk"])
  })
})
