import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "vitest"

import { cronTrial } from "../../src/cron/cronTrial.ts"

it.skipIf(!requireEngine("redis", "bench -- cron").available)(
  "three replicas run no tick twice and warn of each skip, through a deploy, crashes and a late clock",
  async () => {
    const { data } = await cronTrial(3, 8, [["Coterie", "Redis"]])
    const [row] = data.rows
    assert.include(row, { twice: 0, overlaps: 0, unwarned: 0 })
    assert.isAbove(row.skippedLong, 0)
    assert.isBelow(row.skippedShort + row.skippedLong, row.ticks)
  }
)
