import { expect, it } from "vitest"

import { read } from "../src/Sources.ts"

const files = [
  "examples/bank/Ledger.ts",
  "examples/bank/service.ts",
  "packages/rebalancer/test/examples/bank.long.test.ts",
  "examples/bank/main.ts",
  "examples/bank/agent.ts",
  "examples/auction/fence.ts"
]

it("the guide to entities shows the files that are tested", () => {
  const shown = read("docs/developers/entities.md").matchAll(/^```typescript\n([^]*?)^```/gm)
  expect(Array.from(shown, ([, code]) => code)).toEqual(
    files.map((file) =>
      read(file)
        .replace(/^\/\*\*.*\n/, "")
        .replaceAll("../../../../examples/bank/", "./")
    )
  )
})
