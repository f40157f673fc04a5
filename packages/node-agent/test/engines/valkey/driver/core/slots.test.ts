import { assert, describe, it } from "vitest"

import { formatSlots, majorityOwners, slotCount } from "../../../../../src/engines/valkey/driver/core/slots.ts"

describe("formatSlots", () => {
  it("writes neighbours as ranges", () => {
    assert.strictEqual(formatSlots([0, 1, 2, 7, 9, 10]), "0-2, 7, 9-10")
    assert.strictEqual(formatSlots([]), "")
  })
})

/** One primary's view: who owns which slots. */
const says = (...owners: ReadonlyArray<readonly [string, number, number]>) =>
  owners.map(([id, first, last]) => ({ id, slots: [{ first, last }], nodes: [] }))

describe("majorityOwners", () => {
  const old = says(["a", 0, 99], ["b", 100, slotCount - 1])
  const moved = says(["a", 0, 98], ["b", 99, slotCount - 1])

  it("is who more than half of the primaries name", () => {
    const owners = majorityOwners([old, moved, moved], 3)
    assert.deepStrictEqual([owners[98], owners[99], owners[slotCount - 1]], ["a", "b", "b"])
  })

  it("is nobody on a tie, and counts primaries that are unreachable", () => {
    assert.isUndefined(majorityOwners([old, moved], 2)[99])
    assert.isUndefined(majorityOwners([moved, moved], 4)[99])
  })
})
