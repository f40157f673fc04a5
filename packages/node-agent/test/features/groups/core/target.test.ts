import { assert, describe, it } from "@effect/vitest"

import { findTarget, type Neighbour } from "../../../../src/features/groups/core/transferRules.ts"
import { blind, observation, replica, situation } from "./observations.ts"

/** Agents a1 to a3 beside n1 to n3, and a reader n4; n1 leads. */
const view = (dead: ReadonlyArray<string> = []) => {
  const nonVoters = [replica("n4")]
  const observations = ["n1", "n2", "n3"].map((node) => {
    const agent = node.replace("n", "a")
    const seen = dead.includes(node) ? blind(agent) : observation(agent)
    const groups = seen.groups.map((group) => Object.assign({}, group, { self: node, nonVoters }))
    return Object.assign(seen, { groups })
  })
  const [group] = situation(observations).groups
  return group ?? assert.fail("no group")
}
const members = (...draining: ReadonlyArray<string>): ReadonlyArray<Neighbour> =>
  ["a1", "a2", "a3"].map((id) => ({ id, address: undefined, isDraining: draining.includes(id) }))

const refused = (name: string, draining: ReadonlyArray<string> = [], dead: ReadonlyArray<string> = []) => {
  const target = findTarget(view(dead), name, members(...draining))
  return target._tag === "Unfit" ? [target.reason, target.detail] : assert.fail(`${target.replica} is fit`)
}

describe("the target of a handover", () => {
  it("is a replica by its own name, or by that of the node whose agent is beside it", () => {
    for (const name of ["n2", "a2"])
      assert.deepStrictEqual(findTarget(view(), name, members()), { _tag: "Fit", replica: "n2" })
  })

  it("that cannot lead is refused, and those that can are named", () => {
    assert.deepStrictEqual(refused("n9"), ["unknownMember", "n9 has no replica of the cluster; choose n2 or n3"])
    assert.deepStrictEqual(refused("n4"), ["notEligible", "n4 has no vote in the cluster; choose n2 or n3"])
    assert.deepStrictEqual(refused("a2", ["a2"]), [
      "draining",
      "a2 is draining and would give leadership up again; choose n3"
    ])
    assert.deepStrictEqual(refused("n2", ["a3"], ["n2"]), ["notAlive", "n2 does not answer: start it"])
  })
})
