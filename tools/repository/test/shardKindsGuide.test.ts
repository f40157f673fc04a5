import { expect, it } from "vitest"

import { read } from "../src/Sources.ts"

it("the guide to shards with Effect shows the files that are tested", () => {
  const files = [
    "examples/lobby/service.ts",
    "packages/rebalancer/test/examples/lobby.test.ts",
    "examples/lobby/main.ts"
  ]
  const shown = read("docs/developers/shard-kinds.md").matchAll(/^```typescript\n([^]*?)^```/gm)
  expect(Array.from(shown, ([, code]) => code)).toEqual(
    files.map((file) =>
      read(file)
        .replace(/^\/\*\*.*\n/, "")
        .replace("../../../../examples/lobby/", "./")
    )
  )
})
