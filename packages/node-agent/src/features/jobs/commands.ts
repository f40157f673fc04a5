import { Effect } from "effect"
import { Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { readFlags } from "../../cli/options.ts"
import { jobsFlags } from "./flags.ts"

const load = Effect.promise(() => import("./showJobs.ts"))

/** `coterie jobs` */
export const jobsCommand = Command.make("jobs", jobsFlags, (given) =>
  Effect.flatMap(load, ({ showJobs }) => showJobs(given))
).pipe(
  withHelp({
    description: "Show how the last run of each scheduled job went, from a store or an agent",
    uses: readFlags,
    examples: {
      "coterie jobs shop.report --store redis://10.0.0.1:6379": "Show the job report of the application shop",
      "coterie jobs backup --store sqlite:jobs.db --max-age 26h --format nagios": "Alert when a daily job is overdue",
      "coterie jobs": "Show the jobs of an agent that has the feature scheduledJobs"
    }
  })
)
