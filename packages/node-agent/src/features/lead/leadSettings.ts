/**
 * Checks what `coterie lead` is given before it waits: a mistake must not stay hidden until the day on which this
 * process leads.
 */
import { existsSync } from "node:fs"

import { isKubernetes, kubernetesLease } from "@coterie/election/internal/openStore"
import { Duration, Effect, Option } from "effect"

import { CliFailure, exitCode, usageError } from "../../cli/exit.ts"
import { isRunnable } from "../../cli/process/isRunnable.ts"
import { storeOf } from "../../cli/storeFlags.ts"
import type { LeadFlags } from "./flags.ts"
import { watchdogProblem } from "./spawnWatchdog.ts"

export const leadSettings = Effect.fnUntraced(function* (flags: LeadFlags) {
  const [program] = flags.command
  // `-- $UNSET` must not become a sidecar, which would hold the lease and run nothing.
  if (program === undefined && process.argv.at(-1) === "--")
    return yield* usageError("no command follows --; name one, or omit -- to serve only /leader")
  if (program === undefined && flags.skipIfHeld) return yield* usageError("--skip-if-held needs a command after --")
  const period = flags.now ? Duration.zero : Option.getOrUndefined(flags.period)
  const jobFlag = flags.now ? "--now" : "--period"
  if (program === undefined && period !== undefined) return yield* usageError(`${jobFlag} needs a command after --`)
  // Two jobs with the default name would take each other's runs for their own.
  if (period !== undefined && Option.isNone(flags.name))
    return yield* usageError(`${jobFlag} needs --name, a name that no other job uses in this store`)
  const store = yield* storeOf(flags)
  if (program !== undefined) yield* checkCommand(program)
  const lease = Option.getOrElse(flags.lease, () => (isKubernetes(store) ? kubernetesLease : Duration.seconds(10)))
  return {
    /** Undefined unless the command is a scheduled job, and zero for a manual run of one. */
    period,
    store,
    lease,
    name: Option.getOrElse(flags.name, () => "leader"),
    self: Option.getOrUndefined(flags.self)
  }
})

const checkCommand = (program: string): Effect.Effect<void, CliFailure> => {
  if (process.platform === "win32")
    return usageError("a command needs process groups, which Windows lacks; ask /leader instead")
  const detail = watchdogProblem()
  return detail === undefined ? findProgram(program) : new CliFailure({ code: exitCode.internal, detail })
}

/** Fails with the codes of a shell. */
const findProgram = (program: string): Effect.Effect<void, CliFailure> => {
  if (isRunnable(program)) return Effect.void
  const [code, problem] =
    program.includes("/") && existsSync(program) ? [126, "not executable"] : [127, "command not found"]
  return new CliFailure({ code, detail: `${program}: ${problem}` })
}
