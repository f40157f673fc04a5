/**
 * The four metrics that every loop reports: iterations, the duration of the last one, errors by kind, and whether it is
 * running.
 *
 * They are plain Effect metrics, so any exporter shows them. All packages use the same names and help texts.
 */
import { type Context, Duration, Effect, Metric } from "effect"

/** The metrics of one loop. `Kind` lists the errors that it counts. */
export interface LoopMetrics<Kind extends string = string> {
  /** Makes all four visible before anything happened; harmless when repeated. */
  readonly register: Effect.Effect<void>
  /** Counts one iteration. */
  completed(duration: Duration.Duration): Effect.Effect<void>
  /** Counts several iterations at once, and records how long the last one took. For loops that are not fibers. */
  completedUnsafe(iterations: number, lastDuration: Duration.Duration, context: Context.Context<never>): void
  /** Counts one error. */
  failed(kind: Kind): Effect.Effect<void>
  /** Reports whether the loop runs. */
  running(up: boolean): Effect.Effect<void>
  /** Runs one iteration; counted when it succeeds. */
  readonly iteration: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /** Reports the loop as running while the effect does. */
  readonly whileRunning: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

/** Metrics of the loop with this name, such as `rebalancer_loop`. */
export const makeLoopMetrics = <Kind extends string = string>(name: string): LoopMetrics<Kind> => {
  const iterations = Metric.counter(`${name}_iterations_total`, {
    description: `Total completed iterations of the ${name} driver.`,
    incremental: true
  })
  const lastDuration = Metric.gauge(`${name}_last_iteration_duration_seconds`, {
    description: `Wall-time of the most recent ${name} iteration.`
  })
  const up = Metric.gauge(`${name}_up`, {
    description: `1 if the ${name} driver task is currently running, 0 otherwise.`
  })
  const errors = Metric.counter(`${name}_errors_total`, {
    description: `Errors observed by ${name}, by kind.`,
    incremental: true
  })
  /** Stands in for all kinds until there is one, so that the family is never empty. */
  const noErrors = Metric.withAttributes(errors, { kind: "none" })

  const completedUnsafe: LoopMetrics["completedUnsafe"] = (count, duration, context) => {
    iterations.updateUnsafe(count, context)
    lastDuration.updateUnsafe(Duration.toSeconds(duration), context)
  }
  const completed = (duration: Duration.Duration): Effect.Effect<void> =>
    Effect.contextWith((context: Context.Context<never>) => Effect.sync(() => completedUnsafe(1, duration, context)))
  const running = (isUp: boolean) => Metric.update(up, isUp ? 1 : 0)

  return {
    register: Effect.gen(function* () {
      yield* Metric.value(iterations)
      yield* Metric.value(lastDuration)
      yield* Metric.value(up)
      // A snapshot would compute every metric's value.
      const registered = (yield* Metric.MetricRegistry).values()
      if (!registered.some(({ id }) => id === errors.id)) yield* Metric.value(noErrors)
    }),
    completed,
    completedUnsafe,
    failed: Effect.fnUntraced(function* (kind) {
      yield* Metric.update(Metric.withAttributes(errors, { kind }), 1)
      yield* Metric.remove(noErrors)
    }),
    running,
    iteration: (effect) => Effect.flatMap(Effect.timed(effect), ([took, result]) => Effect.as(completed(took), result)),
    whileRunning: (effect) => running(true).pipe(Effect.andThen(effect), Effect.ensuring(running(false)))
  }
}
