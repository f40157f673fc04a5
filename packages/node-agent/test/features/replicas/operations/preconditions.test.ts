import { assert, it } from "vitest"

import { isMeant } from "../../../../src/features/replicas/operations/preconditions.ts"

const onNode = [
  { name: "n2", node: "n2" },
  { name: "n2.0000000a", node: "n2" }
]

const meant = (states) => onNode.filter(isMeant({ node: "n2" }, { states: new Map(states) })).map(({ name }) => name)

it("the name of a kept replica that is named as its node does not choose its successor there", () => {
  assert.deepStrictEqual(meant([["n2", { _tag: "Orphaned" }]]), ["n2"])
  assert.deepStrictEqual(meant([]), ["n2", "n2.0000000a"])
})
