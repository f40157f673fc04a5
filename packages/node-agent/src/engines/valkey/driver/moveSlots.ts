/**
 * Brings slots to the shards where they are wanted, job by job. Each job is decided from a fresh reading, and only if
 * it is still wanted.
 */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Result } from "effect"

import { explainSlowJob } from "./core/backoff.ts"
import type { SlotMove } from "./core/cutJobs.ts"
import { type Inspection, jobLimits, type JobRules } from "./core/jobLimits.ts"
import { findLargeKeys, type LargeKeys } from "./core/largeKeys.ts"
import { type Dropped, giveUpAfter, nextStep, obstructedStep, type PlacedJob } from "./core/nextStep.ts"
import type { JobHistory } from "./jobHistory.ts"
import type { Obstructed } from "./makeInspector.ts"
import { type JobWorld, migrateJob } from "./migrateJob.ts"

/** Time between two readings of a cluster in which no job can start. */
const retryInterval = Duration.millis(500)

export interface MoveWorld extends JobWorld {
  readonly rules: () => JobRules
  /** How long moves wait while nothing moves. */
  readonly retryTimeoutMillis: number
  readonly history: JobHistory
  readonly inspect: Effect.Effect<Inspection, Obstructed>
  /** Hears that slots take this many times the memory that was estimated. */
  readonly correctMemory: (slots: ReadonlyArray<number>, ratio: number) => void
  readonly noteLargeKeys: (keys: LargeKeys) => void
  readonly stillWanted: Effect.Effect<(move: SlotMove) => boolean>
}

/** Moves the slots and returns those that stay, each with its reason. */
export const moveSlots: (world: MoveWorld, moves: ReadonlyArray<SlotMove>) => Effect.Effect<ReadonlyArray<Dropped>> =
  Effect.fn("Valkey.moveSlots")(function* (world, moves) {
    const { history } = world
    const dropped: Array<Dropped> = []
    let left = moves
    let movedAt = yield* monotonicMillis
    history.begin()
    // Also when the caller gives up: a wait that has ended is no problem.
    yield* Effect.addFinalizer(() =>
      Effect.map(monotonicMillis, (now) => history.end(stuckAt(dropped, moves.length), now))
    )
    for (;;) {
      const step = yield* decideStep(world, left)
      left = step.left
      for (const each of step.dropped) dropped.push(each)
      if (left.length === 0) return dropped
      if (step.obstacle === undefined) {
        const moved = yield* runJobs(world, step.jobs)
        if (moved.size > 0) movedAt = yield* monotonicMillis
        left = left.filter(({ slot }) => !moved.has(slot))
        if (left.length === 0) return dropped
        continue
      }
      const now = yield* monotonicMillis
      const { kind, reason } = step.obstacle
      if (now - movedAt >= giveUpAfter(kind, world.retryTimeoutMillis)) {
        for (const move of left) dropped.push({ move, reason, kind: kind === "unfit" ? "unfit" : "stuck" })
        return dropped
      }
      history.noteWait(reason, now)
      yield* world.publish({ _tag: "Waiting", reason })
      yield* Effect.sleep(retryInterval)
    }
  }, Effect.scoped)

/** Asks whether the moves are still wanted after the reading, which may take seconds, and so right before the jobs. */
const decideStep = Effect.fnUntraced(function* (world: MoveWorld, moves: ReadonlyArray<SlotMove>) {
  const found = yield* Effect.result(world.inspect)
  const isWanted = yield* world.stillWanted
  if (Result.isFailure(found)) {
    const { isLasting, message, view } = found.failure
    return obstructedStep(view, moves, { kind: isLasting ? "givenUp" : "unsettled", reason: message }, isWanted)
  }
  return nextStep(found.success.view, moves, jobLimits(found.success, world.history, world.rules()), isWanted)
})

/** Runs the jobs at the same time, learns from them, and returns the slots that moved. */
const runJobs = Effect.fnUntraced(function* (world: MoveWorld, jobs: ReadonlyArray<PlacedJob>) {
  const { history } = world
  const running = new Set(jobs)
  const noteRunning = Effect.map(monotonicMillis, (now) => {
    const [slowest] = running
    history.noteWait(slowest && explainSlowJob(slowest), now)
  })
  history.noteWait(undefined, 0)
  yield* noteRunning
  const run = Effect.fnUntraced(function* (job: PlacedJob) {
    const end = yield* migrateJob(world, job)
    history.noteEnd(end, yield* monotonicMillis)
    running.delete(job)
    yield* noteRunning
    const ratio = end.after && history.noteGrowth(job, end.after)
    if (ratio !== undefined) world.correctMemory(job.slots, ratio)
    const large = end.after && findLargeKeys(job, end.after)
    if (large !== undefined) world.noteLargeKeys(large)
    return end.failure === undefined ? job.slots : []
  })
  return new Set((yield* Effect.forEach(jobs, run, { concurrency: "unbounded" })).flat())
})

/** Why moves were given up. An unfit target is no problem while other slots moved: the next plan chooses another target. */
const stuckAt = (dropped: ReadonlyArray<Dropped>, moves: number): string | undefined =>
  dropped.find(({ kind }) => kind === "stuck" || (kind === "unfit" && dropped.length === moves))?.reason
