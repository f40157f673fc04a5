import { assert, describe, it } from "@effect/vitest"

import { readEdits } from "../../../../src/features/rebalancer/core/clusterEdit.ts"

const known = ["10.0.0.1:6379", "10.0.0.2:6379"]

describe("assumptions about a cluster", () => {
  it("add up", () => {
    assert.deepStrictEqual(readEdits(["add 2 nodes", "ADD 1", "drain 10.0.0.1:6379", "lose 10.0.0.2:6379"], known), {
      add: 3,
      drain: ["10.0.0.1:6379"],
      lose: ["10.0.0.2:6379"]
    })
  })

  it.each(["add many", "add 0 nodes", "add 1001 nodes", "10.0.0.1:6379 down", ""])(
    "that cannot be read say what would be right: %j",
    (text) => {
      assert.deepStrictEqual(readEdits([text], known), {
        text,
        expected: '"add 2 nodes" (up to 1000), "drain NODE" or "lose NODE"'
      })
    }
  )

  it("about a node that is not there name those that are", () => {
    assert.deepStrictEqual(readEdits(["drain n3"], known), {
      text: "drain n3",
      expected: "a node: 10.0.0.1:6379, 10.0.0.2:6379"
    })
  })
})
