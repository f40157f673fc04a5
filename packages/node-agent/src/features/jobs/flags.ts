/** The flags of `coterie jobs`. */
import { Argument, type Command, Flag } from "effect/cli"

import { storeFlags } from "../../cli/storeFlags.ts"
import { durationBetween } from "../../config/configValues.ts"

/** The flags as the command declares them. */
export const jobsFlags = {
  ...storeFlags,
  maxAge: Flag.String("max-age").pipe(
    Flag.withMetavar("DURATION"),
    Flag.withDescription("Exit with 4 if a job has not succeeded for this long, or has no record"),
    Flag.withSchema(durationBetween("1s", "3660d")),
    Flag.optional
  ),
  format: Flag.Literals("format", ["nagios", "prometheus"]).pipe(
    Flag.withDescription("Print the result for a monitoring system; nagios also uses the exit codes of Nagios"),
    Flag.optional
  ),
  names: Argument.String("name").pipe(
    Argument.withDescription(
      "The jobs: APPLICATION.JOB for openJobs, the --name of lead --period, or an agent's job (default: all of an agent's)"
    ),
    Argument.variadic()
  )
}

/** What `coterie jobs` is given. */
export type JobsFlags = Command.Command.Config.Infer<typeof jobsFlags>
