import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "vitest"

import { cronTrial } from "../../src/lead/cronTrial.ts"

it.skipIf(!requireEngine("redis", "the recipes for cron").available)(
  "the manual's recipes for NestJS and node-cron run each tick once, through a deploy, a crash and a late clock",
  async () => {
    const { broken, data } = await cronTrial(6, [
      ["NestJS", "Redis"],
      ["node-cron", "Redis"]
    ])
    assert.deepStrictEqual(broken, [])
    for (const { replicas } of data.rows) assert.isAtLeast(replicas, 4)
  }
)
