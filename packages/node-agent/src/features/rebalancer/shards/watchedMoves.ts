/** The user's dispatcher, with the moves under way counted and the failed ones remembered. */
import { monotonicMillis } from "@coterie/membership"
import { DispatchFailed, type MigrationDispatcher, type DecidedPlan, type PlannedMove } from "@coterie/rebalancer"
import { Effect, Latch } from "effect"

type Dispatcher = MigrationDispatcher["Service"]

/** Moves that were dispatched together and have not ended. */
interface Batch {
  readonly moves: ReadonlyArray<PlannedMove>
  readonly sinceMillis: number
}

const agesOf = (batches: Iterable<Batch>, nowMillis: number) =>
  [...batches].flatMap(({ moves, sinceMillis }) => moves.map((move) => ({ move, ageMillis: nowMillis - sinceMillis })))

const failEach = (moves: ReadonlyArray<PlannedMove>, why: Pick<DispatchFailed, "detail" | "isWithdrawn">) =>
  Effect.succeed(moves.map((move) => new DispatchFailed({ move, ...why })))

/** A throw of the user's code becomes `DispatchFailed`. */
export const watchedMoves = Effect.gen(function* () {
  const idle = yield* Latch.make(true)
  const failed = new Map<number, DispatchFailed>()
  const batches = new Set<Batch>()

  /** Returns the moves that failed. */
  const track = (moves: ReadonlyArray<PlannedMove>, work: () => Effect.Effect<ReadonlyArray<DispatchFailed>>) =>
    Effect.acquireUseRelease(
      Effect.map(monotonicMillis, (sinceMillis) => {
        const batch = { moves, sinceMillis }
        batches.add(batch)
        idle.closeUnsafe()
        return batch
      }),
      () =>
        Effect.suspend(work).pipe(
          Effect.catchDefect((defect) => failEach(moves, { detail: String(defect) })),
          Effect.map((failures) => {
            for (const { shard } of moves) failed.delete(shard)
            for (const one of failures) if (one.isWithdrawn !== true) failed.set(one.move.shard, one)
            return failures
          })
        ),
      (batch) => Effect.suspend(() => (batches.delete(batch) && batches.size === 0 ? idle.open : Effect.void))
    )

  return {
    /** Wraps `given`: it asks `refusal` right before each start, and withdraws the moves if it gives a reason. */
    dispatcher: (given: Dispatcher, refusal: Effect.Effect<string | undefined>): Dispatcher => {
      const start: typeof track = (moves, work) =>
        track(moves, () =>
          Effect.flatMap(refusal, (detail) =>
            detail === undefined ? work() : failEach(moves, { detail, isWithdrawn: true })
          )
        )
      const dispatchAll = given.dispatchAll?.bind(given)
      return {
        dispatch: (move) =>
          Effect.flatMap(
            start([move], () =>
              Effect.match(given.dispatch(move), { onSuccess: () => [], onFailure: (failure) => [failure] })
            ),
            ([failure]) => failure ?? Effect.void
          ),
        ...(dispatchAll && { dispatchAll: (moves) => start(moves, () => dispatchAll(moves)) })
      }
    },
    /** Open while no move is under way. */
    idle,
    /** Forgets the failures of shards that the plan no longer moves, unless the loop is only backing off from them. */
    notePlan: ({ plan, snapshot: { backoff } }: DecidedPlan): void => {
      const wanted = new Set([...plan.moves, ...(backoff?.shards ?? [])].map(({ shard }) => shard))
      for (const [shard, { move }] of failed)
        if (!wanted.has(shard) && backoff?.nodes.includes(move.target) !== true) failed.delete(shard)
    },
    facts: Effect.map(monotonicMillis, (now) => ({
      failedMoves: [...failed.values()],
      runningMoves: agesOf(batches, now)
    }))
  }
})

export type Moves = Effect.Success<typeof watchedMoves>

/** As many moves as a sweep has under way. */
const concurrency = 256

/** Carries out one wave, and returns the moves that failed. */
export const dispatchWave = (dispatcher: Dispatcher) => (moves: ReadonlyArray<PlannedMove>) =>
  dispatcher.dispatchAll?.(moves) ??
  Effect.map(
    Effect.forEach(moves, (move) => Effect.result(dispatcher.dispatch(move)), { concurrency }),
    (results) => results.flatMap((result) => (result._tag === "Failure" ? [result.failure] : []))
  )
