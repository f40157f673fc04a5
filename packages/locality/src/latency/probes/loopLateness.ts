/**
 * Measures the lag of the event loop. A round trip timed during a lag says more about the process than about the
 * network.
 */
import { performance } from "node:perf_hooks"
import { clearInterval, setInterval } from "node:timers"

import { duration, timeProblem } from "@coterie/membership/internal/options"
import { Duration, Effect, Schema } from "effect"

import { countEchoDropped } from "../../placement/localityMetrics.ts"
import type { ProbeFailed } from "./RttProbe.ts"

/** The times that probes by echo have in common. */
export const EchoLimits = Schema.Struct({
  /** How long one echo may take. */
  timeout: duration("3 seconds"),
  /** A sample during which this process's event loop was later than this is not used. */
  latenessMax: duration("5 millis")
}).check(Schema.makeFilter(({ timeout }) => timeProblem({ timeout }, { endless: true })))

const tickMillis = 1

/** Times a round trip; the sample is refused when the event loop was later than `latenessMax` meanwhile. */
export const unlessLate = Effect.fnUntraced(function* <E, R>(
  roundTrip: Effect.Effect<Duration.Duration, E, R>,
  latenessMax: Duration.Duration,
  refuse: (kind: "busy", detail: string) => ProbeFailed
) {
  const [timed, lateMillis] = yield* withLateness(roundTrip)
  if (lateMillis <= Duration.toMillis(latenessMax)) return timed
  yield* countEchoDropped("late")
  return yield* refuse("busy", `this process was busy for ${Math.round(lateMillis)} ms meanwhile`)
})

/**
 * Runs the effect, and returns the event loop's largest lag meanwhile, in ms. Node's own histogram starts counting at
 * its first tick, so it misses a lag right at the start.
 */
const withLateness = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<readonly [A, number], E, R> =>
  Effect.acquireUseRelease(
    Effect.sync(startTicking),
    (ticking) => Effect.map(effect, (value) => [value, ticking.latestMillis()] as const),
    (ticking) => Effect.sync(ticking.stop)
  )

const startTicking = () => {
  let tickedMillis = performance.now()
  let latest = 0
  const tick = (): void => {
    const nowMillis = performance.now()
    latest = Math.max(latest, nowMillis - tickedMillis - tickMillis)
    tickedMillis = nowMillis
  }
  const timer = setInterval(tick, tickMillis)
  return {
    latestMillis: (): number => {
      tick()
      return latest
    },
    stop: (): void => clearInterval(timer)
  }
}
