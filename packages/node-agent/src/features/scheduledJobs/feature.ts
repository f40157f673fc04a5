/** Runs the scheduled jobs of later features. Their leases and records are in a note of the agents' leader. */
import { Cron, Result, Schema } from "effect"

import { defineFeature } from "../../Feature.ts"
import { jobsCommand } from "../jobs/commands.ts"

/** The value of a key that is passed as a job's `cron`. With it, `config check` finds a malformed expression. */
export const CronExpression = Schema.String.check(
  Schema.makeFilter((text) => Result.isSuccess(Cron.parse(text)) || 'expected a cron expression, such as "0 3 * * *"')
)

/**
 * Provides `ScheduledJobs` on the agents' election, and adds `coterie jobs`. Needs `drain`, which waits for a running
 * job.
 *
 * @example
 *   import { scheduledJob } from "@coterie/election/ScheduledJobs"
 *   import { defineFeature, makeAgent } from "@coterie/node-agent/compose"
 *   import { drain } from "@coterie/node-agent/features/drain"
 *   import { scheduledJobs } from "@coterie/node-agent/features/scheduledJobs"
 *   import { Effect } from "effect"
 *
 *   const reports = defineFeature({
 *     name: "reports",
 *     layer: () => scheduledJob({ name: "report", cron: "0 3 * * *" }, Effect.log("reporting"))
 *   })
 *
 *   export const agent = makeAgent([drain, scheduledJobs, reports])
 */
export const scheduledJobs = defineFeature({
  name: "scheduledJobs",
  commands: [jobsCommand],
  layer: async (config) => (await import("./layer.ts")).scheduledJobsLayer(config)
})
