/** Carries out a plan that an operator has seen, wave by wave, and counts what has arrived. */
import { monotonicMillis } from "@coterie/membership"
import { countMoves, type DispatchFailed, type PlannedMove, reportPendingMoves } from "@coterie/rebalancer"
import { Effect, FiberHandle } from "effect"

import { BalanceRefused } from "../../../api/problems.ts"
import { etaMillis, notePace, type Pace } from "../../../core/pace.ts"

/** How far a plan has been carried out. The fields count slots or shards. */
export interface PlanRun {
  /** `stopped`: an operator stopped the run, and the moves that had not begun were dropped. */
  readonly state: "running" | "done" | "stopped"
  readonly slots: number
  readonly moved: number
  /** Time left at the pace so far; undefined until something has moved, and after the end. */
  readonly etaMillis?: number | undefined
  /** What the moves are waiting for. */
  readonly waitingFor: string | undefined
  /** Why moves failed, each reason once. */
  readonly failures: ReadonlyArray<string>
}

type Moves = ReadonlyArray<PlannedMove>
type Failures = ReadonlyArray<DispatchFailed>
/** Carries out one wave, and returns the moves that failed. */
type Dispatch = (moves: Moves) => Effect.Effect<Failures>

export type PlanRuns = Effect.Success<ReturnType<typeof makePlanRuns>>

/** One run at a time; it ends with the scope. `describe` words the failures that have the same cause. */
export const makePlanRuns = Effect.fnUntraced(function* (describe: (alike: Failures) => ReadonlyArray<string>) {
  const fiber = yield* FiberHandle.make()
  let run: PlanRun | undefined
  let pace: Pace | undefined
  const end = (state: "done" | "stopped") =>
    Effect.sync(() => (run = run?.state === "running" ? { ...run, state, waitingFor: undefined } : run))

  const work = Effect.fnUntraced(function* (waves: ReadonlyArray<Moves>, dispatch: Dispatch) {
    for (const moves of waves) {
      // A later wave needs the room that the earlier ones make.
      if (run?.state !== "running" || run.failures.length > 0) break
      const before = run.moved
      const failed = yield* dispatch(moves)
      yield* countOutcomes(moves, failed)
      const failures = [...Map.groupBy(failed, ({ detail }) => detail).values()].flatMap((alike) => describe(alike))
      run = { ...run, moved: before + moves.length - failed.length, failures }
    }
    yield* end("done")
  })

  return {
    /** The run in progress or the last one; undefined before the first. */
    current: Effect.map(monotonicMillis, (now) =>
      run?.state === "running" && pace !== undefined ? { ...run, etaMillis: etaMillis(pace, now) } : run
    ),
    start: Effect.fnUntraced(function* (waves: ReadonlyArray<Moves>, dispatch: Dispatch) {
      if (run?.state === "running")
        return yield* new BalanceRefused({
          detail: `a run is in progress, and ${run.moved} of its ${run.slots} moves are done; stop that run first`
        })
      const started: PlanRun = {
        state: "running",
        slots: waves.flat().length,
        moved: 0,
        waitingFor: undefined,
        failures: []
      }
      run = started
      pace = undefined
      yield* FiberHandle.run(fiber, work(waves, dispatch))
      return started
    }),
    /** Takes progress within a wave, from an engine that reports it. */
    noteProgress: Effect.fnUntraced(function* (news: {
      readonly arrived?: number
      readonly waitingFor?: string | undefined
    }) {
      const now = yield* monotonicMillis
      if (run?.state !== "running") return
      const { arrived = 0, ...state } = news
      run = { ...run, ...state, moved: Math.min(run.slots, run.moved + arrived) }
      pace = notePace(pace, run.slots - run.moved, now)
      yield* reportPendingMoves(run.slots - run.moved)
    }),
    /** Starts no further wave. */
    stop: end("stopped"),
    /** Also interrupts the wave in progress. */
    interrupt: Effect.andThen(FiberHandle.clear(fiber), end("stopped"))
  }
})

const countOutcomes = (moves: Moves, failures: Failures) => {
  const outcomes = new Map(
    failures.map(({ isWithdrawn, move }) => [move.shard, isWithdrawn === true ? "withdrawn" : "failed"] as const)
  )
  return Effect.forEach(
    Map.groupBy(moves, ({ shard }) => outcomes.get(shard) ?? ("completed" as const)),
    ([outcome, those]) => countMoves(outcome, those)
  )
}
