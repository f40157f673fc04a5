/** Runs the rounds of `core/closedTime.ts` against an engine, for as long as somebody asks. */
import { type ConsensusError, leaseTimeReader, type ReadableState } from "@coterie/election"
import { makeLoopMetrics } from "@coterie/membership"
import { reportDefect } from "@coterie/membership/internal/keepRunning"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Duration, Effect, FiberSet, Latch, Metric, type Scope } from "effect"

import { awaitsObservation, confirm, observe, type Tracker, untracked } from "./core/closedTime.ts"
import { ageMillisAt } from "./readRoute.ts"
import { makeSharedCall } from "./sharedCall.ts"
import { makeVoterFallback, type VoterFallback } from "./voterFallback.ts"

export interface TrackOptions {
  /** Names the replica's group in the metric and in logs. */
  readonly group: string
  /** `confirmed` of `ConsensusGroups`, for that group. */
  readonly confirmed: Effect.Effect<number, ConsensusError>
  /** `readable` of `ConsensusGroups`, for that group. */
  readonly readable: Effect.Effect<ReadableState, ConsensusError>
  /** Time between the starts of two rounds. */
  readonly interval: Duration.Duration
  /** Rounds stop when nobody has asked for this long. Default: they never stop. */
  readonly idleAfter?: Duration.Duration
  /** Strong reads go to another node, so they work while the replica is down. Default false. */
  readonly hasVoter?: boolean
  /** With `hasVoter`: `confirmed` at the replica's own node, which stands in while `confirmed` fails or hangs. */
  readonly confirmedNearby?: Effect.Effect<number, ConsensusError> | undefined
}

/** What is known about the local replica. */
export interface TrackedReplica {
  /** The clock of `state`: monotonic ms, suspends included. */
  readonly nowMillis: () => number
  /** What is known now. Asking keeps the rounds running. */
  readonly state: () => Tracker
  /** How far the replica may be behind now, in ms. Infinite until it has caught up once since it started. */
  readonly ageMillis: () => number
  /** Observes the replica after this call began, and says whether it answered. Concurrent callers share one request. */
  readonly refresh: Effect.Effect<boolean>
  /** Whether a restart could make the replica answer from older data. */
  readonly mayRewind: () => boolean
  /** Why the latest round failed; undefined if it succeeded. */
  readonly problem: () => ConsensusError | undefined
  /** Present with `hasVoter`. */
  readonly silence?: {
    /** Whether the replica has left a request unanswered for 500 ms, and has answered none since. */
    readonly isSilent: () => boolean
    /** Keeps asking the replica, and returns once it is unresponsive. */
    readonly untilSilent: Effect.Effect<void>
  }
  /** Present with `confirmedNearby`. */
  readonly fallback?: VoterFallback | undefined
}

/** The loop's metrics: its rounds, the duration of the last one, and errors by kind. */
const roundsLoop = makeLoopMetrics("reads_loop")

const replicaAge = Metric.gauge("reads_replica_age_seconds", {
  description: "How far the local replica may be behind in time, by group; infinite until it has caught up once"
})

/** Maximum number of rounds that wait for a majority at the same time. */
const roundsMax = 4

/** Pause between two observations of a replica that has yet to apply a position. */
export const pollInterval = Duration.millis(40)

/** A replica counts as unresponsive once a request has gone unanswered for this long. A slow read does not count. */
const unresponsiveAfterMillis = 500

/** Pause between two observations of a replica while a read waits for it. */
const responsePollInterval = Duration.millis(100)

/** A failure is logged when this many rounds in a row have failed, so an election is not. */
const failuresToWarn = 6

/**
 * Tracks how far a replica lags in time, until the scope closes. It starts immediately and never fails: after an error,
 * the closed timestamp just does not advance.
 */
export const trackReplica = Effect.fnUntraced(function* (
  options: TrackOptions
): Effect.fn.Return<TrackedReplica, never, Scope.Scope> {
  yield* refuseUnknown(
    "trackReplica",
    ["group", "confirmed", "readable", "interval", "idleAfter", "hasVoter", "confirmedNearby"],
    options
  )
  const nowMillis = yield* leaseTimeReader
  const intervalMillis = Duration.toMillis(options.interval)
  const failures = makeFailures(options.group)
  const { confirmed, fallback } =
    options.confirmedNearby === undefined
      ? { confirmed: options.confirmed, fallback: undefined }
      : yield* makeVoterFallback(options.group, options.confirmed, options.confirmedNearby)
  let tracker = untracked
  let mayRewind = true
  let observationError: ConsensusError | undefined
  let unansweredSinceMillis = Infinity

  const readable = Effect.suspend(() => {
    unansweredSinceMillis = Math.min(unansweredSinceMillis, nowMillis())
    return options.readable
  })
  const { ask: refresh } = yield* makeSharedCall(
    Effect.match(readable, {
      onSuccess: (state) => {
        tracker = observe(tracker, state)
        mayRewind = !state.survivesRestarts
        observationError = undefined
        unansweredSinceMillis = Infinity
        return true
      },
      onFailure: (error) => {
        observationError = error
        if (!["TimedOut", "Unavailable"].includes(error.reason._tag)) unansweredSinceMillis = Infinity
        return false
      }
    }).pipe(Effect.catchCause((cause) => Effect.as(reportDefect("reads", cause, roundsLoop), false))),
    false
  )

  const round = Effect.gen(function* () {
    const beganMillis = nowMillis()
    // Observes after a failure too, because a replica that is cut off from the majority may still restart.
    const position = yield* Effect.tapError(confirmed, () => refresh)
    tracker = confirm(tracker, { beganMillis, position })
    // Polls for one interval at most. If the replica needs longer, a later round's observation closes this one.
    const untilMillis = nowMillis() + intervalMillis
    while ((yield* refresh) && awaitsObservation(tracker) && nowMillis() < untilMillis) {
      if (tracker.open.length > 0) yield* Effect.sleep(pollInterval)
    }
    if (observationError !== undefined) return yield* observationError
  }).pipe(roundsLoop.iteration, Effect.matchEffect({ onSuccess: failures.clear, onFailure: failures.add }))

  const isSilent = () => nowMillis() - unansweredSinceMillis >= unresponsiveAfterMillis
  const untilSilent = Effect.gen(function* () {
    while (!isSilent()) yield* Effect.delay(Effect.timeoutOption(refresh, responsePollInterval), responsePollInterval)
  })

  const ageMillis = () => ageMillisAt(tracker.closedMillis, nowMillis())
  const noteDemand = yield* runRounds(options, round, { nowMillis, ageMillis })
  return {
    nowMillis,
    state: () => {
      noteDemand()
      return tracker
    },
    ageMillis,
    refresh,
    mayRewind: () => mayRewind,
    problem: failures.latest,
    fallback,
    ...(options.hasVoter === true ? { silence: { isSilent, untilSilent } } : {})
  }
})

/** Starts a round every interval. Returns a function that records a read, which keeps the rounds running. */
const runRounds = Effect.fnUntraced(function* (
  { group, idleAfter = Duration.infinity, interval }: TrackOptions,
  round: Effect.Effect<void>,
  { ageMillis, nowMillis }: Pick<TrackedReplica, "ageMillis" | "nowMillis">
) {
  const rounds = yield* FiberSet.make()
  const age = Metric.withAttributes(replicaAge, { group })
  const wanted = Latch.makeUnsafe(true)
  let wasAsked = true
  let askedMillis = 0
  const tick = Effect.gen(function* () {
    if (wasAsked) askedMillis = nowMillis()
    wasAsked = false
    if (nowMillis() - askedMillis > Duration.toMillis(idleAfter)) {
      wanted.closeUnsafe()
      return yield* Metric.remove(age)
    }
    yield* Metric.update(age, ageMillis() / 1000)
    if ((yield* FiberSet.size(rounds)) < roundsMax)
      yield* FiberSet.run(
        rounds,
        Effect.catchCause(round, (cause) => reportDefect("reads", cause, roundsLoop))
      )
    yield* Effect.sleep(interval)
  })
  yield* roundsLoop.register
  yield* Effect.addFinalizer(() => Metric.remove(age))
  yield* Effect.forkScoped(roundsLoop.whileRunning(Effect.forever(wanted.whenOpen(tick))))
  return (): void => {
    wasAsked = true
    wanted.openUnsafe()
  }
})

/** Counts failed rounds, and logs once when they keep failing. */
const makeFailures = (group: string) => {
  let latest: ConsensusError | undefined
  let count = 0
  return {
    latest: () => latest,
    add: Effect.fnUntraced(function* (error: ConsensusError) {
      latest = error
      count += 1
      if (count === failuresToWarn) {
        yield* Effect.logWarning("the replica's age cannot be confirmed, so it serves no bounded reads", {
          replicaOf: group,
          reason: error.reason.message
        })
      }
      yield* roundsLoop.failed(error.reason._tag)
    }),
    clear: () => {
      // The recovery is logged at the warning's level, so that a reader of the warning sees it too.
      const wasLogged = count >= failuresToWarn
      latest = undefined
      count = 0
      return wasLogged ? Effect.logWarning("the replica's age is confirmed again", { replicaOf: group }) : Effect.void
    }
  }
}
