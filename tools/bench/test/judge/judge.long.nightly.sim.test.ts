import { assert, it } from "vitest"

import { judgeBenchmark } from "../../src/judge/judgeBenchmark.ts"

it("the solver beats the planner on few clusters, and the checker finds nothing", async () => {
  const { broken, tables } = await judgeBenchmark(500, 5001, [])
  assert.deepStrictEqual(broken, [], tables.join("\n\n"))
})
