/** Passes moves to the dispatcher without waiting for them. Each move ends by itself, and a failure is counted when it happens. */
import { monotonicMillis } from "@coterie/membership"
import { Cause, Effect, FiberSet, type Scope } from "effect"

import { noteMoves, type RecentMoves } from "./core/recentMoves.ts"
import { type DispatchFailed, MigrationDispatcher, type PlannedMove } from "./MigrationDispatcher.ts"
import { countMoves, countRepeatedMoves, loopMetrics, reportPendingMoves } from "./rebalancerMetrics.ts"

/** The moves in progress. */
export interface Dispatches {
  /** Starts moves; one beyond the limit is refused and counted. */
  readonly start: (moves: ReadonlyArray<PlannedMove>) => Effect.Effect<void>
  /** Interrupts the moves that have not ended, and waits for that. */
  readonly interrupt: Effect.Effect<void>
  /** Moves that were started and have not ended. */
  readonly pending: () => ReadonlyArray<PlannedMove>
}

/** Keeps at most `maxPending` moves in progress at a time; interrupts them when the scope ends. */
export const makeDispatches: (
  maxPending: number
) => Effect.Effect<Dispatches, never, MigrationDispatcher | Scope.Scope> = Effect.fnUntraced(
  function* (maxPending) {
    const dispatcher = yield* MigrationDispatcher
    const fibers = yield* FiberSet.make()
    const pending = new Set<PlannedMove>()
    const recent: RecentMoves = new Map()
    const begin = (moves: ReadonlyArray<PlannedMove>) =>
      Effect.suspend(() => {
        for (const move of moves) pending.add(move)
        return reportPendingMoves(pending.size)
      })
    const end = (moves: ReadonlyArray<PlannedMove>) =>
      Effect.suspend(() => {
        for (const move of moves) pending.delete(move)
        return reportPendingMoves(pending.size)
      })

    const complete = Effect.fnUntraced(function* (moves: ReadonlyArray<PlannedMove>) {
      const shards = moves.map(({ shard }) => shard)
      yield* countRepeatedMoves(noteMoves(recent, shards, yield* monotonicMillis))
      yield* countMoves("completed", moves)
    })

    /** Follows moves to their end; `work` returns those that failed. */
    const follow = (
      moves: ReadonlyArray<PlannedMove>,
      work: () => Effect.Effect<ReadonlyArray<DispatchFailed>, DispatchFailed>
    ) =>
      Effect.suspend(work).pipe(
        Effect.tap(reportFailures),
        Effect.flatMap((failures) => {
          const failed = new Set(failures.map(({ move }) => move.shard))
          return complete(moves.filter(({ shard }) => !failed.has(shard)))
        }),
        Effect.catchCause((cause) =>
          Cause.hasInterruptsOnly(cause) ? Effect.void : report(moves, "failed", cause)
        ),
        Effect.ensuring(end(moves)),
        (ending) => Effect.andThen(begin(moves), FiberSet.run(fibers, ending))
      )

    yield* reportPendingMoves(0)
    const start = Effect.fnUntraced(function* (moves: ReadonlyArray<PlannedMove>) {
      const room = Math.max(0, maxPending - pending.size)
      const accepted = moves.slice(0, room)
      if (moves.length > room)
        yield* report(moves.slice(room), "refused", `${maxPending} moves are under way already`)
      if (dispatcher.dispatchAll === undefined) {
        for (const move of accepted) yield* follow([move], () => Effect.as(dispatcher.dispatch(move), []))
      } else if (accepted.length > 0) {
        yield* follow(accepted, () => dispatcher.dispatchAll?.(accepted) ?? Effect.succeed([]))
      }
    })
    return { start, interrupt: FiberSet.clear(fibers), pending: () => [...pending] }
  }
)

/** Logs one line per cause: when an engine moves thousands of shards with one command, they all fail for the same reason. */
const reportFailures = (failures: ReadonlyArray<DispatchFailed>) =>
  Effect.forEach(
    Map.groupBy(failures, ({ detail }) => detail).values(),
    (alike) => {
      const moves = alike.map(({ move }) => move)
      return alike[0]?.isWithdrawn === true
        ? countMoves("withdrawn", moves)
        : report(moves, "failed", alike[0])
    },
    { discard: true }
  )

/** The line names the first move, and how many there are. */
const report = (moves: ReadonlyArray<PlannedMove>, outcome: "failed" | "refused", why: unknown) =>
  Effect.logWarning("A move was not carried out", why).pipe(
    Effect.annotateLogs({ ...moves[0], outcome, moves: moves.length }),
    Effect.andThen(Effect.forEach(moves, () => loopMetrics.failed("dispatch"), { discard: true })),
    Effect.andThen(countMoves(outcome, moves))
  )
