/** The metrics of slot migrations. */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Metric } from "effect"

import { type MigrationStep, migrationSteps } from "./core/migrationSteps.ts"
import type { ValkeyEvent } from "./ValkeyEvent.ts"

const attributes = { engine: "valkey" }

const pauses = Metric.histogram("migration_pause_seconds", {
  description: "Longest time that clients of the source waited, by migration.",
  attributes,
  boundaries: Metric.boundariesFromIterable([0.01, 0.025, 0.05, 0.1, 0.15, 0.25, 0.5, 1, 2.5])
})
const migrations = Metric.counter("migration_jobs_total", {
  description: "Migrations that ended, by outcome.",
  attributes,
  incremental: true
})
const stepsBegun = Metric.counter("migration_steps_begun_total", {
  description: "Steps of migrations that began.",
  attributes,
  incremental: true
})
const stepSeconds = Metric.histogram("migration_step_seconds", {
  description: "Duration of the completed steps of migrations.",
  attributes,
  boundaries: Metric.boundariesFromIterable([0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 60])
})
const aborts = Metric.counter("migration_aborts_total", {
  description: "Migrations that left the slots in place and will be retried, by the step that failed and the reason.",
  attributes,
  incremental: true
})
const resumes = Metric.counter("migration_resumes_total", {
  description: "Migrations found under way that this process had not begun, by the step they were in.",
  attributes,
  incremental: true
})
const predictionError = Metric.gauge("migration_prediction_error_ratio", {
  description:
    "How far the load of the slots that moved last is from the plan's estimate: 0 is exact, 0.2 is a fifth more.",
  attributes
})

/** Counts what an event tells about a migration. */
export const countMigration = (event: ValkeyEvent): Effect.Effect<void> => {
  switch (event._tag) {
    case "MigrationCompleted":
      return Effect.andThen(
        Metric.update(pauses, event.pauseMillis / 1000),
        Metric.update(Metric.withAttributes(migrations, { outcome: "completed" }), 1)
      )
    case "MigrationFailed":
      return Metric.update(Metric.withAttributes(migrations, { outcome: "failed" }), 1)
    case "MigrationStarted":
    case "Waiting":
      return Effect.void
  }
}

/** Counts a migration that another process started. */
export const countResume = (step: MigrationStep): Effect.Effect<void> =>
  Metric.update(Metric.withAttributes(resumes, { step }), 1)

/** Reports how wrong the expected load of moved slots was; undefined where they had none. */
export const reportPredictionError = (dim: string, error: number | undefined): Effect.Effect<void> =>
  error === undefined ? Effect.void : Metric.update(Metric.withAttributes(predictionError, { dim }), error)

/** Why the slots of a migration stayed. */
export type AbortReason =
  /** The server says that it failed. */
  | "failed"
  /** Somebody cancelled it. */
  | "cancelled"
  /** The source does not know it any more, as after a restart. */
  | "forgotten"
  /** The source refused the command. */
  | "refused"
  /** The source did not answer. */
  | "unreachable"
  /** It did not end in time, or most primaries still name the old owner. */
  | "timeout"

/** Follows one migration through its steps, for the metrics. */
export interface StepClock {
  /** It is at this step, or was seen there: those before it are done. */
  readonly reach: (step: MigrationStep) => Effect.Effect<void>
  readonly done: Effect.Effect<void>
  readonly abort: (reason: AbortReason) => Effect.Effect<void>
}

const begin = (index: number) =>
  Metric.update(Metric.withAttributes(stepsBegun, { step: migrationSteps[index] ?? "" }), 1)

/**
 * Begins with the first step. Polls are rare for short steps: one that nobody saw took no time, and the one before it
 * took longer.
 */
export const startSteps: Effect.Effect<StepClock> = Effect.gen(function* () {
  let at = 0
  let since = yield* monotonicMillis
  const advance = Effect.fnUntraced(function* (to: number) {
    const now = yield* monotonicMillis
    while (at < to) {
      const step = migrationSteps[at] ?? ""
      yield* Metric.update(Metric.withAttributes(stepSeconds, { step }), (now - since) / 1000)
      since = now
      at += 1
      if (at < migrationSteps.length) yield* begin(at)
    }
  })
  yield* begin(0)
  return {
    reach: (step) => advance(migrationSteps.indexOf(step)),
    done: advance(migrationSteps.length),
    abort: (reason) =>
      Effect.suspend(() => Metric.update(Metric.withAttributes(aborts, { step: migrationSteps[at] ?? "", reason }), 1))
  }
})
