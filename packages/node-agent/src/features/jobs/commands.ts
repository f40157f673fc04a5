import { Effect } from "effect"
import { Command } from "effect/cli"

import { jobsFlags } from "./flags.ts"

const load = Effect.promise(() => import("./showJobs.ts"))

/** `coterie jobs` */
export const jobsCommand = Command.make("jobs", jobsFlags, (given) =>
  Effect.flatMap(load, ({ showJobs }) => showJobs(given))
).pipe(Command.withDescription("Show how the last run of each scheduled job went; only reads the store"))
