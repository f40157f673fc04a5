/** The loop of the agents' leader, for slots and for shards: it only plans in mode `advise`, and moves in mode `act`. */
import { Duration, Effect, Schedule, Stream, SubscriptionRef } from "effect"

import type { AgentElection } from "../../../runtime/election/AgentElection.ts"
import type { BalanceSettings } from "../Balancer.ts"

interface Modes<E, R> {
  /** Plans once, and keeps a failure for the status. */
  readonly advise: Effect.Effect<unknown, E>
  /** Time until a plan that failed is tried again, if that is shorter than the interval. */
  readonly retryAfter?: Duration.Duration
  /** Succeeds when the advice is out of date before the interval is over. */
  readonly outdated?: Effect.Effect<unknown>
  /** Sweeps until `reloaded` succeeds, and then waits for the moves that are under way. */
  readonly act: (interval: Duration.Duration, reloaded: Effect.Effect<unknown>) => Effect.Effect<unknown, never, R>
}

/** Runs until it is interrupted, and starts again with the new settings after each reload. */
export const balanceLoop = <Settings extends BalanceSettings, E, R>(
  settings: SubscriptionRef.SubscriptionRef<Settings>,
  { act, advise, outdated = Effect.never, retryAfter = Duration.infinity }: Modes<E, R>
): Effect.Effect<never, never, R> =>
  Effect.gen(function* () {
    const begun = yield* SubscriptionRef.get(settings)
    const reloaded = Stream.runHead(Stream.filter(SubscriptionRef.changes(settings), (now) => now !== begun))
    if (begun.mode === "act") return yield* act(begun.interval, reloaded)
    return yield* advise.pipe(
      Effect.retry(Schedule.spaced(Duration.min(begun.interval, retryAfter))),
      Effect.repeat(Schedule.spaced(begun.interval)),
      Effect.ignore,
      Effect.raceFirst(Effect.raceFirst(reloaded, outdated))
    )
  }).pipe(Effect.forever)

/** Says why a sweep's move must not start any more, or returns `undefined`. Check it right before each move. */
export const sweepRefusal = Effect.fnUntraced(function* <Settings extends BalanceSettings>(
  settings: SubscriptionRef.SubscriptionRef<Settings>,
  { election }: AgentElection["Service"]
) {
  if ((yield* SubscriptionRef.get(settings)).mode !== "act") return "rebalancer.mode is advise now"
  // A process that was suspended gets here before it learns that it no longer leads.
  return (yield* election?.isLeader ?? Effect.succeed(true)) ? undefined : "this agent no longer leads"
})
