import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "vitest"

import { cronTrial } from "../../src/lead/cronTrial.ts"

it.skipIf(!requireEngine("redis", "the recipes for cron").available)(
  "the manual's recipes for NestJS and node-cron run no second twice, through a deploy and a crash",
  async () => {
    const { broken, data } = await cronTrial(6)
    assert.deepStrictEqual(broken, [])
    for (const { leaders } of data.rows) assert.isAtLeast(leaders, 3)
  }
)
