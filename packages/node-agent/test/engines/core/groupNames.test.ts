import { expect, it } from "vitest"

import { groupNames } from "../../../src/engines/core/survival.ts"

it("names groups alike in whatever order the engine lists them", () => {
  const streams = ["S10", "S9", "S1"].map((name) => ({
    kind: "stream",
    name,
    rule: "quorum" as const,
    copies: []
  }))
  expect(groupNames(streams)).toBe("streams S1, S9 and S10")
})
