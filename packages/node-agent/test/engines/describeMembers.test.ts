import { assert, it } from "vitest"

import { groupCounts } from "../../src/engines/describeMembers.ts"

it("counts no vote among the groups that a member could lead", () => {
  const copies = [{ member: "a", canLead: true, state: "current" }] as const
  const { LEADS } = groupCounts([
    { kind: "group", name: "main", rule: "promotion", leader: "a", copies },
    { kind: "vote", name: "of main", rule: "vote", copies }
  ])
  assert.strictEqual(LEADS({ name: "a" }), "1 of 1")
})
