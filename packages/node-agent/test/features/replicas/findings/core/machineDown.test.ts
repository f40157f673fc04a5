import { assert, it } from "vitest"

import { deadMachinesIn } from "../../../../../src/features/replicas/findings/core/machineDown.ts"

it("without a coordinator, a machine is down if its agent is gone and no replica responds", () => {
  const silent = ["n1.0000000a", "n2.0000000b", "n2.0000000c", "n3.0000000d"].map((name) => ({
    code: "member.silent",
    members: [name]
  }))
  const found = deadMachinesIn(new Set(["n2", "n3"]), [...silent, { code: "agent.missing", subject: "n3" }])
  assert.deepStrictEqual(
    found.map(({ summary }) => summary),
    ["machine n2 is down, which affects 2 replicas"]
  )
})
