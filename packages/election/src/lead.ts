/**
 * Leader election for programs that do not use Effect: an async function that runs on one process at a time.
 *
 * Options name the place where the processes meet, and nothing else is to be assembled; the election is the same as
 * that of the layers.
 */
import { checkLogger, layerLogger } from "@coterie/membership/internal/programLogger"
import { Cause, Duration, Effect, Exit, Fiber, Layer } from "effect"

import { Election } from "./Election.ts"
import { checkSignal } from "./lead/checkSignal.ts"
import { checkLeadOptions, electionAt, type LeadOptions } from "./lead/electionAt.ts"
import { makeLeadWork, type StopTimeouts, WorkFailed } from "./lead/leadWork.ts"
import type { Leading } from "./lead/promiseWork.ts"
import { untilAborted } from "./lead/untilAborted.ts"
import { untilProcessStops } from "./lead/untilProcessStops.ts"
import { type LeaderHandle, makeHandle } from "./leadership/leaderHandle.ts"
import type { LeaseStore } from "./stores/LeaseStore.ts"
import { refuseShards } from "./strategies/lease/holderAddress.ts"

export { type LeadOptions } from "./lead/electionAt.ts"
export { type ProgramLogger } from "@coterie/membership/internal/programLogger"
export { type Leading } from "./lead/promiseWork.ts"
export { type LeaderHandle, type LeaderState } from "./leadership/leaderHandle.ts"

/**
 * Runs `work` while this process leads, and again after each lost leadership. When `work` returns, leadership is handed
 * over and the promise resolves with its result.
 *
 * - If leadership is lost, `signal` is aborted and the result of `work` is ignored. Once `work` has ended, this process
 *   campaigns again, and `work` restarts with a new token. Until then, other processes lead.
 * - If `work` throws, leadership is handed over, and the promise rejects with that error.
 * - On a stop, `signal` is aborted, leadership is handed over, and the promise resolves with `undefined`, within twice
 *   `handOver`. Without `options.signal`, SIGTERM and SIGINT cause a stop and then end the process as usual, unless it
 *   has its own listeners for them.
 * - If the store does not respond, `lead` logs a warning and waits. The promise rejects if an option is invalid, a file
 *   cannot be opened, or `runShards` uses the same name in the same store.
 *
 * @example
 *   import { lead } from "@coterie/election/lead"
 *
 *   await lead({ store: "sqlite:coterie.db" }, async ({ signal, token }) => {
 *     await fetch(`http://localhost:8080/report?token=${token}`, { method: "POST", signal })
 *   })
 */
export const lead = <A>(options: LeadOptions, work: (leading: Leading) => Promise<A> | A): Promise<A | undefined> =>
  run(options, makeLeadWork(work))

/**
 * Joins the same election as `lead`, for code that is not a single function, such as a server's handlers. It stops like
 * `lead`, and also on `stop()`. Resolves without waiting for the store or a leader, and rejects if an option is
 * invalid.
 */
export const joinElection = (options: LeadOptions): Promise<LeaderHandle> =>
  new Promise((resolve, reject) => {
    const stopped = new AbortController()
    const stop = () => {
      stopped.abort()
      return ended
    }
    const logError = (message: string, cause: unknown) =>
      Effect.runSync(Effect.provide(Effect.logError(message, cause), layerLogger(options.logger)))
    const { follow, handle, hold } = makeHandle(stop, logError)
    let hasJoined = false
    const watch = (election: Election["Service"]) => {
      hasJoined = true
      resolve(handle)
      return follow(election)
    }
    const ended: Promise<void> = run(options, { run: hold, watch, stopped: stopped.signal }).then(
      () => resolve(handle),
      (cause: unknown) => (hasJoined ? logError("this process has left the election", cause) : reject(cause))
    )
  })

/** What runs in an election. */
interface Program<A> {
  /** Waits for leadership and uses it, again after each loss. */
  readonly run: (timeouts: StopTimeouts) => Effect.Effect<A, unknown, Election>
  /** Wraps the election's store. */
  readonly guardStore?: (store: LeaseStore["Service"]) => LeaseStore["Service"]
  /** Runs beside the work, also while another process leads. */
  readonly watch?: (election: Election["Service"]) => Effect.Effect<void>
  /** Stops, as `options.signal` does. */
  readonly stopped?: AbortSignal
}

const run = async <A>(options: LeadOptions, program: Program<A>): Promise<A | undefined> => {
  const { handOver, name } = await Effect.runPromise(checkLeadOptions(options))
  checkLogger("lead", options.logger)
  checkSignal("lead", options.signal)
  const grace = Duration.times(handOver, 2)
  const stop =
    options.signal === undefined
      ? untilProcessStops(Duration.toMillis(grace))
      : { signal: options.signal, ended: () => {} }
  const signal = program.stopped === undefined ? stop.signal : AbortSignal.any([stop.signal, program.stopped])
  const isStopped = () => signal.aborted
  const afterStop = (time: Duration.Duration) => Effect.andThen(untilAborted(signal), Effect.sleep(time))
  try {
    if (isStopped()) return undefined
    const leading = takePart(name, program, { handOver, giveUp: afterStop(handOver) }).pipe(
      Effect.provide(Layer.provideMerge(electionAt(options, program.guardStore), layerLogger(options.logger))),
      (effect) => Effect.runFork(effect, { signal })
    )
    const exit = await Effect.runPromise(
      Effect.raceFirst(Fiber.await(leading), Effect.as(afterStop(grace), Exit.succeed(undefined)))
    )
    if (Exit.isSuccess(exit)) return exit.value
    if (isStopped() && Cause.hasInterruptsOnly(exit.cause)) return undefined
    const error = Cause.squash(exit.cause)
    throw error instanceof WorkFailed ? error.cause : error
  } finally {
    stop.ended()
  }
}

const takePart = Effect.fnUntraced(function* <A>(name: string, program: Program<A>, timeouts: StopTimeouts) {
  const election = yield* Election
  if (program.watch !== undefined) yield* Effect.forkChild(program.watch(election), { startImmediately: true })
  return yield* Effect.raceFirst(program.run(timeouts), refuseShards(election, name))
})
