/**
 * Passes moves to the dispatcher without waiting for them. Each move ends by itself, and a failure is counted when it
 * happens.
 */
import { monotonicMillis } from "@coterie/membership"
import { Effect, FiberSet, Predicate, type Scope } from "effect"

import { type Failures, noFailures, noteDeferral, noteFailure, noteSuccess, noteSweep } from "./core/failures.ts"
import { noteMoves, type RecentMoves } from "./core/recentMoves.ts"
import { isChange, isMove, type Step } from "./core/steps.ts"
import { type DispatchFailed, MigrationDispatcher } from "./MigrationDispatcher.ts"
import { countMoves, countRepeatedMoves, loopMetrics, reportPendingMoves } from "./rebalancerMetrics.ts"

/** What a sweep must know about the dispatcher. */
export interface DispatchState {
  /** Steps that were started and have not ended. */
  readonly running: ReadonlyArray<Step>
  readonly failures: Failures
  readonly unsupported: ReadonlyArray<"adds" | "drops">
}

/** The steps in progress. */
export interface Dispatches {
  /**
   * Starts steps; one beyond the limit is refused and counted. `onCompleted` runs once all that were started have
   * ended, if one has succeeded and the rest were at worst deferred.
   */
  readonly start: (steps: ReadonlyArray<Step>, onCompleted: Effect.Effect<unknown>) => Effect.Effect<void>
  /** Interrupts the steps that have not ended, waits for that, and forgets all failures. */
  readonly interrupt: Effect.Effect<void>
  /** Call it once for each sweep, because backoffs are counted in sweeps. */
  readonly beginSweep: () => DispatchState
}

/** A step that did not finish. */
interface Unfinished {
  readonly step: Step
  readonly failure: DispatchFailed
}

/** One call of the dispatcher. It fails as a whole, or returns the steps that did not finish. */
interface Call {
  readonly steps: ReadonlyArray<Step>
  readonly run: () => Effect.Effect<ReadonlyArray<Unfinished>, Error>
}

/** Keeps at most `maxPending` steps in progress at a time; interrupts them when the scope ends. */
export const makeDispatches = Effect.fnUntraced(function* (
  maxPending: number
): Effect.fn.Return<Dispatches, never, MigrationDispatcher | Scope.Scope> {
  const dispatcher = yield* MigrationDispatcher
  const fibers = yield* FiberSet.make()
  const pending = new Set<Step>()
  let failures = noFailures()
  const recent: RecentMoves = new Map()
  const track = (change: "add" | "delete", steps: ReadonlyArray<Step>) =>
    Effect.suspend(() => {
      for (const step of steps) pending[change](step)
      return reportPendingMoves(pending.size)
    })

  /** Returns whether a step succeeded, and whether one failed. */
  const follow = Effect.fnUntraced(function* (call: Call) {
    const startedIn = failures.sweep
    const unfinished = yield* attempt(call)
    const completed = call.steps.filter(({ shard }) => !unfinished.has(shard))
    for (const step of call.steps)
      if (unfinished.get(step.shard) === "failed") noteFailure(failures, step, startedIn)
      else if (unfinished.has(step.shard)) noteDeferral(failures, step, startedIn)
    for (const step of completed) noteSuccess(failures, step)
    const moved = completed.filter(isMove).map(({ shard }) => shard)
    yield* countRepeatedMoves(noteMoves(recent, moved, yield* monotonicMillis))
    yield* countMoves("completed", completed)
    return { hasSuccess: completed.length > 0, hasFailure: [...unfinished.values()].includes("failed") }
  })

  yield* reportPendingMoves(0)
  const start: Dispatches["start"] = Effect.fnUntraced(function* (steps, onCompleted) {
    const room = Math.max(0, maxPending - pending.size)
    if (steps.length > room) yield* report(steps.slice(room), "refused", `${maxPending} moves are under way already`)
    const calls = callsFor(dispatcher, steps.slice(0, room))
    let left = calls.length
    let hasProgress = false
    for (const call of calls)
      yield* track("add", call.steps).pipe(
        Effect.andThen(follow(call)),
        Effect.ensuring(track("delete", call.steps)),
        Effect.flatMap(({ hasFailure, hasSuccess }) => {
          hasProgress ||= hasSuccess
          return !hasFailure && --left === 0 && hasProgress ? onCompleted : Effect.void
        }),
        FiberSet.run(fibers)
      )
  })
  const unsupported = [
    ...(dispatcher.addReplica === undefined ? (["adds"] as const) : []),
    ...(dispatcher.dropReplica === undefined ? (["drops"] as const) : [])
  ]
  return {
    start,
    interrupt: Effect.map(FiberSet.clear(fibers), () => {
      failures = noFailures()
    }),
    beginSweep: () => {
      noteSweep(failures)
      return { running: [...pending], failures, unsupported }
    }
  }
})

/** By its tag: a dispatcher may have its own copy of this package. */
const isDispatchFailed = (error: Error): error is DispatchFailed => Predicate.isTagged(error, "DispatchFailed")

const isDeferral = ({ hasOwnBackoff, isWithdrawn }: DispatchFailed): boolean =>
  isWithdrawn === true || hasOwnBackoff === true

const callsFor = (dispatcher: MigrationDispatcher["Service"], steps: ReadonlyArray<Step>): ReadonlyArray<Call> => {
  const take = (step: Step): Effect.Effect<void, Error> =>
    isMove(step)
      ? dispatcher.dispatch(step)
      : (dispatcher[`${step.kind}Replica`]?.(step) ?? Effect.die(`${step.kind}Replica returned no Effect`))
  const alone = (step: Step): Call => ({
    steps: [step],
    run: () =>
      Effect.matchEffect(take(step), {
        onSuccess: () => Effect.succeed([]),
        onFailure: (failure) =>
          isDispatchFailed(failure) && isDeferral(failure) ? Effect.succeed([{ step, failure }]) : Effect.fail(failure)
      })
  })
  const moves = steps.filter(isMove)
  const dispatchAll = dispatcher.dispatchAll?.bind(dispatcher)
  if (dispatchAll === undefined || moves.length === 0) return steps.map(alone)
  const run = () =>
    Effect.map(dispatchAll(moves), (failures) => failures.map((failure) => ({ step: failure.move, failure })))
  return [...steps.filter(isChange).map(alone), { steps: moves, run }]
}

/** Makes the call, reports the steps that did not finish, and returns their outcomes by shard. */
const attempt = ({ run, steps }: Call): Effect.Effect<ReadonlyMap<number, "deferred" | "failed">> =>
  Effect.suspend(run).pipe(
    Effect.tap(reportFailures),
    Effect.map(
      (unfinished) =>
        new Map(
          unfinished.map(({ failure, step }) => [step.shard, isDeferral(failure) ? "deferred" : "failed"] as const)
        )
    ),
    Effect.catchCause((cause) =>
      Effect.as(report(steps, "failed", cause), new Map(steps.map(({ shard }) => [shard, "failed"] as const)))
    )
  )

/**
 * Logs one line per cause: when an engine moves thousands of shards with one command, they all fail for the same
 * reason.
 */
const reportFailures = (unfinished: ReadonlyArray<Unfinished>) =>
  Effect.forEach(
    Map.groupBy(unfinished, ({ failure }) => failure.detail).values(),
    (alike) => {
      const steps = alike.map(({ step }) => step)
      const failure = alike[0]?.failure
      return failure?.isWithdrawn === true ? countMoves("withdrawn", steps) : report(steps, "failed", failure)
    },
    { discard: true }
  )

/** The line names the first move, and how many there are. */
const report = (moves: ReadonlyArray<Step>, outcome: "failed" | "refused", why: unknown) =>
  Effect.logWarning("A move was not carried out", why).pipe(
    Effect.annotateLogs({ ...moves[0], outcome, moves: moves.length }),
    Effect.andThen(Effect.forEach(moves, () => loopMetrics.failed("dispatch"), { discard: true })),
    Effect.andThen(countMoves(outcome, moves))
  )
