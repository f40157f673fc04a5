/** `--period` and `--now`: the start of this process is a tick of a scheduled job, as a call of `runOnce` is. */
import { Election, type LeaderLease, LeaseStore } from "@coterie/election"
import { makeTick } from "@coterie/election/internal/runTick"
import { type Ending, runTick, signed, type TickLease } from "@coterie/election/internal/runTick"
import { type Duration, Effect, Option } from "effect"

import { CliFailure, exitCode, usageError } from "../../cli/exit.ts"

export interface CommandEnd {
  /** Undefined if the command was stopped because the lease was not renewed. */
  readonly code: number | undefined
  /** Whether it was told to stop. */
  readonly wasStopped: boolean
}

/** Runs the command if this process records its tick, and gives the exit code; undefined if the lease was lost. */
export type ScheduledRun = (
  command: Effect.Effect<CommandEnd, CliFailure, LeaderLease>
) => Effect.Effect<number | undefined, CliFailure, Election>

/** Joins the job that has the election's name. The job's lease is released when the scope closes. */
export const scheduledRun = Effect.fnUntraced(function* (name: string, period: Duration.Duration, lease: TickLease) {
  const store = yield* Effect.serviceOption(LeaseStore)
  if (Option.isNone(store)) return yield* usageError("--period needs a store")
  yield* Effect.addFinalizer(() => lease.release)
  const made = signed(yield* makeTick(name, period), (yield* Election).self)
  // On a busy machine, loading this program and opening the store take seconds.
  const tick = { ...made, atMillis: made.atMillis - Math.round(1000 * process.uptime()) }

  const run: ScheduledRun = Effect.fnUntraced(
    function* (command) {
      const result = yield* runTick({
        tick,
        lease,
        election: yield* Election,
        run: Effect.map(command, (end) => ({ ...end, ...endingOf(end) }))
      })
      if (result._tag === "Ran") return result.ending.code
      if (result._tag === "Lost") return undefined
      if (result._tag === "Elsewhere") return exitCode.ok
      return yield* new CliFailure({
        code: result.isStoreDown === true ? exitCode.unreachable : exitCode.underWay,
        detail: `the command was not run here, because ${result.reason}`
      })
    },
    Effect.provideService(LeaseStore, store.value)
  )
  return run
})

const endingOf = ({ code, wasStopped }: CommandEnd): Ending => {
  if (code === undefined || wasStopped) return { outcome: "interrupted" }
  return code === 0 ? { outcome: "succeeded" } : { outcome: "failed", error: `exit code ${code}` }
}
