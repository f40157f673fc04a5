import { assert, describe, it } from "@effect/vitest"

import { doubledIn } from "../../../../src/features/groups/core/colocation.ts"
import { observation } from "./observations.ts"

describe("agents beside one replica", () => {
  it("are none where each has its own", () => {
    assert.deepStrictEqual(doubledIn([observation("a1", "n1"), observation("a2", "n2"), observation("a3", "n3")]), [])
  })

  it("leave it to the agent of the replica's name, in any case", () => {
    assert.deepStrictEqual(doubledIn([observation("a1", "n2"), observation("N2", "n2"), observation("n1", "n1")]), [
      { replica: "n2", decides: "N2", idle: ["a1"] }
    ])
  })

  it("leave it to the agent on the replica's host, where names tell nothing", () => {
    const far = { ...observation("a1", "n2"), address: "http://n1.example:7481" }
    const near = { ...observation("a2", "n2"), address: "n2.example:7481" }
    assert.deepStrictEqual(doubledIn([far, near]), [{ replica: "n2", decides: "a2", idle: ["a1"] }])
  })

  it("leave it to the smallest id where addresses tell nothing either", () => {
    const observations = ["a3", "a2", "a1"].map((agent) => observation(agent, "n1"))
    assert.deepStrictEqual(doubledIn(observations), [{ replica: "n1", decides: "a1", idle: ["a2", "a3"] }])
  })

  it("are no trouble when only one of them places leaders", () => {
    assert.deepStrictEqual(
      doubledIn([observation("a1", "n1"), { ...observation("a2", "n1"), placesLeaders: false }]),
      []
    )
  })

  it("are told from those of another store that uses the same ids", () => {
    const elsewhere = observation("a2", "n1", { voters: [{ id: "n1", address: "other.example:4002" }] })
    assert.deepStrictEqual(doubledIn([observation("a1", "n1"), elsewhere]), [])
  })
})
