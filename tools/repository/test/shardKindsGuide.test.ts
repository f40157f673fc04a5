import { expect, it } from "vitest"

import { read } from "../src/Sources.ts"

const tests = "packages/rebalancer/test/examples"

it.each([
  ["entities", "bank", ["Ledger.ts", "service.ts", `${tests}/bank.test.ts`, "main.ts", "agent.ts"]],
  ["shard-kinds", "lobby", ["service.ts", `${tests}/lobby.test.ts`, "main.ts"]]
])("the guide %s shows the files that are tested", (guide, example, files) => {
  const shown = read(`docs/developers/${guide}.md`).matchAll(/^```typescript\n([^]*?)^```/gm)
  expect(Array.from(shown, ([, code]) => code)).toEqual(
    files.map((file) =>
      read(file.includes("/") ? file : `examples/${example}/${file}`)
        .replace(/^\/\*\*.*\n/, "")
        .replaceAll(`../../../../examples/${example}/`, "./")
    )
  )
})
