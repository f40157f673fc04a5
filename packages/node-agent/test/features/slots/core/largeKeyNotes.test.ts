import { assert, it } from "@effect/vitest"

import { largeKeyNotes } from "../../../../src/features/slots/core/largeKeyNotes.ts"

it("slots that stay for a large key are named, but not in the explanation of another slot", () => {
  const ranges = [{ first: 3000, last: 3999 }]
  assert.include(largeKeyNotes(ranges)[0], "a very large key is among slots 3000-3999")
  assert.lengthOf(largeKeyNotes(ranges, 3999), 1)
  assert.isEmpty([...largeKeyNotes(ranges, 4000), ...largeKeyNotes([])])
})
