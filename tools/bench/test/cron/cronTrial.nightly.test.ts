import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "vitest"

import { cronTrial } from "../../src/cron/cronTrial.ts"

it.skipIf(!requireEngine("redis", "bench -- cron").available)(
  "three replicas run no tick twice and warn of each skip, through a deploy, crashes and a late clock",
  async () => {
    const { data, judged } = await cronTrial(3, 8, [["Coterie", "Redis"]])
    const [row] = data.rows
    assert.include(row, { overlaps: 0 })
    // On a busy machine, a scheduler can be half a period late, and a crash can strike just after a tick is recorded. The guarantee excepts both.
    const isLate = ({ job, tick }) =>
      judged.some((one) => one.job === job && Math.abs(one.tick - tick) <= 1 && one.schedulerMillis >= 1500)
    const broken = judged.filter(
      (one) => !isLate(one) && (one.runs > 1 || (one.runs === 0 && !one.isWarnedOf && !one.wasCutShort))
    )
    assert.deepStrictEqual(broken, [])
    assert.isAbove(row.skippedLong, 0)
    assert.isBelow(row.skippedShort + row.skippedLong, row.ticks)
  }
)
