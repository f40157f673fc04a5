import { assert, describe, it } from "vitest"

import { hasFailure, withFailure } from "../../../src/engines/core/failedHandOvers.ts"

describe("the label of failed handovers", () => {
  it("holds a group until its primary changes, and no other group", () => {
    const label = withFailure(withFailure(undefined, { name: "main", term: 3 }), { name: "cache", term: 1 })
    assert.isTrue(hasFailure(label, { name: "main", term: 3 }))
    assert.isFalse(hasFailure(label, { name: "main", term: 4 }))
    assert.isFalse(hasFailure(label, { name: "mai", term: 3 }))
  })
})
