import { assert, describe, it } from "@effect/vitest"

import { decide, type Decision, nothingDecided } from "../../../src/overrides/core/decided.ts"

const after = (...decisions: ReadonlyArray<Decision>) =>
  decisions.reduce((decided, decision) => decide(decided, decision, 0), nothingDecided)

const drain = { _tag: "drain", node: "n1", servers: ["b", "a"] } as const

describe("the servers of a drain", () => {
  it("stay when the drain is repeated without them", () => {
    const { drainedServers, version } = after(drain, { _tag: "drain", node: "n1" }, drain)
    assert.deepStrictEqual([version, drainedServers], [1, [{ node: "n1", servers: ["a", "b"] }]])
  })

  it("go with the undrain, and a late update does not drain the node again", () => {
    const decided = after(drain, { _tag: "undrain", node: "n1" }, { ...drain, _tag: "drainServers" })
    assert.deepInclude(decided, { version: 2, drained: [], drainedServers: [] })
  })

  it("do not count for the next drain when a stored note still lists them", () => {
    const left = { ...after(drain), drained: [] }
    assert.deepStrictEqual(decide(left, { _tag: "drain", node: "n1" }, 0).drainedServers, [])
  })
})
