/** Carries plans out, one at a time, and counts what has arrived. */
import { monotonicMillis } from "@coterie/membership"
import { countMoves, type DispatchFailed, type PlannedMove, reportPendingMoves } from "@coterie/rebalancer"
import type { SlotMover, ValkeyCluster, ValkeyEvent } from "@coterie/rebalancer/engine/valkey"
import { Effect, FiberHandle, Stream } from "effect"

import { etaMillis, notePace, type Pace } from "../../../core/pace.ts"
import { RunRefused, type SlotRun } from "../SlotBalance.ts"

const beginRun = (slots: number): SlotRun => ({
  state: "running",
  slots,
  moved: 0,
  waitingFor: undefined,
  failures: []
})

const endRun = (moves: ReadonlyArray<PlannedMove>, failures: ReadonlyArray<DispatchFailed>): SlotRun => ({
  state: "done",
  slots: moves.length,
  moved: moves.length - failures.length,
  waitingFor: undefined,
  failures: [...new Set(failures.map(({ detail }) => detail))]
})

const countRun = (moves: ReadonlyArray<PlannedMove>, failures: ReadonlyArray<DispatchFailed>) => {
  const outcomes = new Map(
    failures.map(
      ({ isWithdrawn, move }) => [move.shard, isWithdrawn === true ? "withdrawn" : "failed"] as const
    )
  )
  return Effect.forEach(
    Map.groupBy(moves, ({ shard }) => outcomes.get(shard) ?? ("completed" as const)),
    ([outcome, those]) => countMoves(outcome, those)
  )
}

/** Which moves are still wanted; asked before each job. */
type StillWanted = Parameters<SlotMover["Service"]["move"]>[1]

/** Runs end with the scope; the servers finish what they have begun. */
export const makeSlotRuns = Effect.fnUntraced(function* (
  mover: SlotMover["Service"],
  events: ValkeyCluster["Service"]["events"]
) {
  const fiber = yield* FiberHandle.make()
  let run: SlotRun | undefined
  let pace: Pace | undefined

  const follow = (event: ValkeyEvent): void => {
    if (run?.state !== "running") return
    if (event._tag === "MigrationCompleted")
      run = { ...run, moved: Math.min(run.slots, run.moved + event.count), waitingFor: undefined }
    if (event._tag === "Waiting") run = { ...run, waitingFor: event.reason }
  }
  yield* Effect.forkScoped(
    Stream.runForEach(events, (event) =>
      Effect.flatMap(monotonicMillis, (now) => {
        follow(event)
        if (run?.state !== "running") return Effect.void
        const left = run.slots - run.moved
        pace = notePace(pace, left, now)
        return reportPendingMoves(left)
      })
    )
  )

  const work = (moves: ReadonlyArray<PlannedMove>, stillWanted: StillWanted) =>
    Effect.flatMap(Effect.andThen(mover.forgetFailures, mover.move(moves, stillWanted)), (failures) => {
      run = endRun(moves, failures)
      return countRun(moves, failures)
    }).pipe(Effect.ensuring(reportPendingMoves(0)))

  return {
    run: Effect.map(monotonicMillis, (now) =>
      run?.state === "running" && pace !== undefined ? { ...run, etaMillis: etaMillis(pace, now) } : run
    ),
    start: Effect.fnUntraced(function* (moves: ReadonlyArray<PlannedMove>, stillWanted: StillWanted) {
      if (run?.state === "running")
        return yield* new RunRefused({
          detail: `${run.moved} of ${run.slots} slots have already moved in a run that is in progress; stop that run first`
        })
      const started = beginRun(moves.length)
      run = started
      pace = undefined
      yield* FiberHandle.run(fiber, work(moves, stillWanted))
      return started
    }),
    stop: Effect.andThen(
      FiberHandle.clear(fiber),
      Effect.sync(() => {
        if (run?.state === "running") run = { ...run, state: "stopped", waitingFor: undefined }
        return run
      })
    )
  }
})
