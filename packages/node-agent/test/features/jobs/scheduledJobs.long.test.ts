import { scheduledJob } from "@coterie/election/ScheduledJobs"
import { Clock, Effect } from "effect"
import { assert, it } from "vitest"

import { defineFeature, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { scheduledJobs } from "../../../src/features/scheduledJobs/feature.ts"
import { TestCluster } from "../../../src/testing/TestCluster.ts"

it("after a crash during a run, another agent runs the next tick, and none repeats the lost one", () => {
  const runs = []
  const report = (node) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => {
      runs.push({ node, tick: Math.floor(now / 20_000) })
      return Effect.sleep("2 seconds")
    })
  const reports = defineFeature({
    name: "reports",
    layer: ({ node }) => scheduledJob({ name: "report", cron: "*/20 * * * * *" }, report(node.id))
  })
  return TestCluster.run({ agent: makeAgent([drain, scheduledJobs, reports]) }, function* (cluster) {
    yield* cluster.until(Effect.sync(() => runs.length === 1))
    yield* cluster.crash(runs[0].node)
    yield* cluster.advance("40 seconds")
    assert.deepStrictEqual(
      runs.slice(1, 2).map(({ tick }) => tick),
      [runs[0].tick + 1]
    )
  })
})
