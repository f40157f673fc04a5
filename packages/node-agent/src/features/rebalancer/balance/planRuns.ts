/** Carries out a plan that an operator has seen, wave by wave. */
import { countMoves, type MigrationDispatcher, type PlannedMove, type ShardMove } from "@coterie/rebalancer"
import { Effect, FiberHandle } from "effect"

import type { PlanRun } from "../ShardBalance.ts"
import { describeFailures } from "./watchedMoves.ts"

/** As many as a sweep has under way. */
const concurrency = 256

/** One run at a time; it ends with the scope. */
export const makePlanRuns = Effect.gen(function* () {
  const fiber = yield* FiberHandle.make()
  let run: PlanRun = { state: "none", slots: 0, moved: 0, failures: [] }
  const end = (state: "done" | "stopped") =>
    Effect.sync(() => (run = run.state === "running" ? { ...run, state } : run))

  const work = Effect.fnUntraced(function* (
    waves: ReadonlyArray<ReadonlyArray<PlannedMove>>,
    dispatcher: MigrationDispatcher["Service"]
  ) {
    for (const moves of waves) {
      // A later wave needs the room that the earlier ones make.
      if (run.state !== "running" || run.failures.length > 0) break
      const failures = yield* dispatchWave(moves, dispatcher)
      const outcomes = new Map(
        failures.map(
          ({ isWithdrawn, move }) => [move.shard, isWithdrawn === true ? "withdrawn" : "failed"] as const
        )
      )
      const byOutcome = Map.groupBy(moves, ({ shard }) => outcomes.get(shard) ?? ("completed" as const))
      yield* Effect.forEach(byOutcome, ([outcome, those]) => countMoves(outcome, those))
      run = {
        ...run,
        moved: run.moved + moves.length - failures.length,
        failures: [...Map.groupBy(failures, ({ detail }) => detail).values()].flatMap((alike) =>
          describeFailures(alike)
        )
      }
    }
    yield* end("done")
  })

  return {
    run: Effect.sync(() => run),
    start: Effect.fnUntraced(function* (
      moves: ReadonlyArray<ShardMove>,
      dispatcher: MigrationDispatcher["Service"]
    ) {
      const waves = wavesOf(moves)
      const started: PlanRun = { state: "running", slots: waves.flat().length, moved: 0, failures: [] }
      run = started
      yield* FiberHandle.run(fiber, work(waves, dispatcher))
      return started
    }),
    stop: end("stopped"),
    /** Stops the run, and interrupts the moves under way. */
    interrupt: Effect.andThen(end("stopped"), FiberHandle.clear(fiber))
  }
})

/** A shard without an owner has no source to move from. */
const wavesOf = (moves: ReadonlyArray<ShardMove>): ReadonlyArray<ReadonlyArray<PlannedMove>> =>
  [...Map.groupBy(moves, (move) => ("wave" in move ? Number(move.wave) : 0))]
    .toSorted(([a], [b]) => a - b)
    .map(([, wave]) =>
      wave.flatMap(({ from, kind, shard, to }) =>
        from === undefined ? [] : [{ shard, source: from, target: to, group: shard, kind }]
      )
    )

const dispatchWave = (moves: ReadonlyArray<PlannedMove>, dispatcher: MigrationDispatcher["Service"]) =>
  dispatcher.dispatchAll?.(moves) ??
  Effect.map(
    Effect.forEach(moves, (move) => Effect.result(dispatcher.dispatch(move)), { concurrency }),
    (results) => results.flatMap((result) => (result._tag === "Failure" ? [result.failure] : []))
  )
