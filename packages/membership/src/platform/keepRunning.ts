/** Keeps a defect, such as a throw in a user's service, from ending a background loop. */
import { type Cause, type Duration, Effect, Metric, Schedule } from "effect"

import { logSeldom } from "./logSeldom.ts"
import type { LoopMetrics } from "./LoopMetrics.ts"

const defects = Metric.counter("background_defects_total", {
  description: "Unexpected errors that a background loop has survived, by loop.",
  incremental: true
})

/** Logs and counts a defect. A loop with `metrics` of its own counts it there too. */
export const reportDefect = (
  loop: string,
  cause: Cause.Cause<unknown>,
  metrics?: LoopMetrics<"defect">
): Effect.Effect<void> =>
  Effect.logError("a round of a background loop failed unexpectedly; the loop continues", cause).pipe(
    Effect.annotateLogs({ loop }),
    logSeldom(`defect in ${loop}`),
    Effect.andThen(Metric.update(Metric.withAttributes(defects, { loop }), 1)),
    Effect.andThen(metrics?.failed("defect") ?? Effect.void)
  )

/** Reports each defect of the effect, and starts the effect again after `pause`. */
export const keepRunning =
  (loop: string, metrics?: LoopMetrics<"defect">, pause: Duration.Input = "100 millis") =>
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, never, R> =>
    effect.pipe(
      Effect.sandbox,
      Effect.tapError((cause) => reportDefect(loop, cause, metrics)),
      Effect.retry(Schedule.spaced(pause)),
      Effect.orDie
    )
