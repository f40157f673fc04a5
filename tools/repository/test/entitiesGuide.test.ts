import { expect, it } from "vitest"

import { read } from "../src/Sources.ts"

const testOf = (example: string) => `packages/rebalancer/test/examples/${example}.long.test.ts`

const guides = {
  "docs/developers/custom-agent.md": [
    "examples/backups/agent.ts",
    "examples/backups/main.ts",
    "packages/node-agent/test/examples/backups.e2e.test.ts"
  ],
  "docs/developers/entities.md": ["examples/webhooks/service.ts", testOf("webhooks"), "examples/webhooks/main.ts"],
  "docs/developers/own-tables.md": [
    "examples/bank/Ledger.ts",
    "examples/bank/service.ts",
    testOf("bank"),
    "examples/bank/main.ts",
    "examples/bank/agent.ts"
  ]
}

it.each(Object.entries(guides))("%s shows the files that are tested", (page, files) => {
  const shown = read(page).matchAll(/^```typescript\n([^]*?)^```/gm)
  expect(Array.from(shown, ([, code]) => code)).toEqual(
    files.map((file) =>
      read(file)
        .replace(/^\/\*\*.*\n/, "")
        .replaceAll(/(\.\.\/)+examples\/\w+\//g, "./")
    )
  )
})
