import { assert, it } from "vitest"

import { plain } from "../../../../src/cli/print/output.ts"
import { describeGroups } from "../../../../src/features/groups/cli/describeGroups.ts"

const voters = ["n1", "n2", "n3"].map((id) => ({ id, address: "" }))
const advised = { action: { _tag: "Stay", reason: { _tag: "advised", target: "n3", gainMillis: 9 } } }
const groups = Array.from({ length: 1000 }, (_, index) => ({
  group: `g${index}`,
  voters,
  leader: index === 999 ? undefined : `n${1 + (index % 2)}`,
  decision: index < 100 ? advised : undefined
}))

it("a thousand groups are counted by leader, and those that need attention come first", () => {
  const lines = describeGroups({ groups }, plain)
  assert.isBelow(lines.length, 30)
  assert.match(lines.join("\n"), /n1 +500\nn2 +499\nn3 +0\nnone or unknown +1\n\nGROUP.*\ng999 .*\ng0 /)
  assert.strictEqual(lines.at(-1), "1000 groups, 100 with a leader that should move; --all lists each one")
  assert.lengthOf(describeGroups({ groups }, plain, true), 1001)
})
