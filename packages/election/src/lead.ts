/**
 * Leader election for programs that do not use Effect: an async function that runs on one process at a time.
 *
 * Options name the place where the processes meet, and nothing else is to be assembled; the election is the same as that of the layers.
 */
import { Cause, Data, Duration, Effect, Exit, Fiber, References, Schema, Stream } from "effect"

import { Election } from "./Election.ts"
import { checkLeadOptions, electionAt, type LeadOptions } from "./lead/electionAt.ts"
import { holderAddress, nameTaken } from "./lead/holderAddress.ts"
import { promiseWork } from "./lead/promiseWork.ts"
import { untilProcessStops } from "./lead/untilProcessStops.ts"
import { LeaderLease, LeadershipLost } from "./LeaderLease.ts"

export { type LeadOptions } from "./lead/electionAt.ts"

/** One leadership of this process. */
export interface Leading {
  /** Aborted when this process leads no more or is to stop. Hand it to everything that waits, and return soon after. */
  readonly signal: AbortSignal
  /** Fencing token: higher than that of every leader before. A database that keeps the highest one can refuse those who come late. */
  readonly token: number
  /** Throws `LeadershipLost` unless this process leads at this moment, by the clock. Call it right before what only a leader may do. */
  readonly check: () => void
}

/**
 * Runs `work` while this process leads, and returns what it returns; leadership is then handed over.
 *
 * - Leadership lost: `signal` is aborted; what `work` does from then on does not count. Once it has ended, this process campaigns again, and
 *   `work` begins anew with a new token.
 * - `work` throws: leadership is handed over, and the promise is rejected with that error.
 * - To stop: `work` is asked to end by its `signal`, leadership is handed over, and the promise is resolved with `undefined`, within twice
 *   `handOver`. Without `options.signal` SIGTERM and SIGINT do this, and then end the process as ever, unless it has listeners of its own for them.
 * - A store that does not answer is waited for, with a warning. Wrong options, files that cannot be opened and a name that `runShards` uses in
 *   the same store reject the promise.
 */
export const lead = async <A>(
  options: LeadOptions,
  work: (leading: Leading) => Promise<A> | A
): Promise<A | undefined> => {
  const { handOver } = await Effect.runPromise(checkLeadOptions(options))
  const grace = Duration.times(handOver, 2)
  const stop =
    options.signal === undefined
      ? untilProcessStops(Duration.toMillis(grace))
      : { signal: options.signal, ended: () => {} }
  const isStopped = () => stop.signal.aborted
  const afterStop = (time: Duration.Duration) => Effect.andThen(untilAborted(stop.signal), Effect.sleep(time))
  try {
    if (isStopped()) return undefined
    const leading = Effect.runFork(whenLeading(options, work, afterStop(handOver)), { signal: stop.signal })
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

const untilAborted = (signal: AbortSignal): Effect.Effect<void> =>
  Effect.callback((resume, interrupted) => {
    if (signal.aborted) resume(Effect.void)
    else signal.addEventListener("abort", () => resume(Effect.void), { signal: interrupted })
  })

/** What the work threw. */
class WorkFailed extends Data.TaggedError("WorkFailed")<{ readonly cause: unknown }> {}

const whenLeading = <A>(
  options: LeadOptions,
  work: (leading: Leading) => Promise<A> | A,
  giveUp: Effect.Effect<void>
) =>
  Effect.gen(function* () {
    const election = yield* Election
    const leading = Effect.gen(function* () {
      const { check, term, token = term } = yield* LeaderLease
      const runSync = Effect.runSyncWith(yield* Effect.context())
      return yield* promiseWork(
        (signal) => work({ signal, token, check: () => runSync(check) }),
        // From `check`: the work noticed first.
        (cause) => (isLost(cause) ? cause : new WorkFailed({ cause })),
        giveUp
      )
    })
    return yield* Effect.raceFirst(
      Effect.retry(election.whileLeader(leading), { while: isLost }),
      refuseShards(election, options.name ?? "leader")
    )
  }).pipe(
    Effect.provide(electionAt(options)),
    // Who does not know Effect has no logger of its own: only trouble is told.
    Effect.provideService(References.MinimumLogLevel, "Warn")
  )

/** Fails if the first leader that this process sees is `runShards`, which would never hand over. */
const refuseShards = Effect.fnUntraced(function* (
  { confirmedChanges, self }: Election["Service"],
  name: string
) {
  // Processes that are named like this themselves cannot tell the two apart.
  if (confirmedChanges === undefined || holderAddress(self) !== undefined) return yield* Effect.never
  let isFirst = true
  yield* Stream.runForEach(confirmedChanges, ({ leader }) => {
    if (leader === undefined) return Effect.void
    const wasFirst = isFirst
    isFirst = false
    if (holderAddress(leader) === undefined) return Effect.void
    const taken = nameTaken("lead", name, leader)
    return wasFirst ? Effect.fail(taken) : Effect.logError(taken.message)
  })
  return yield* Effect.never
})

const isLost = Schema.is(LeadershipLost)
