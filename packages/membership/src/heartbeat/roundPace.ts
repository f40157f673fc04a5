/** Keeps the rounds of a voter in step with those of the first voter: see `core/roundStep.ts`. */
import { Duration, Effect } from "effect"

import { restInStep } from "../core/roundStep.ts"
import type { NodeId } from "../Membership.ts"
import { monotonicMillis } from "../platform/monotonicMillis.ts"

/** The pace of one node's rounds. */
export interface RoundPace {
  /** A beat has come in. */
  readonly heard: (from: NodeId) => Effect.Effect<void>
  /** Sleeps until the next round, which is due in so many ms unless it moves. */
  readonly rest: (dueInMillis: number) => Effect.Effect<void>
}

/** Follows the beats of `first`. Without it, no round moves. */
export const makeRoundPace = (first: NodeId | undefined, interval: Duration.Duration): RoundPace => {
  const intervalMillis = Duration.toMillis(interval)
  let heardAtMillis = -Infinity
  const noteBeat = Effect.map(monotonicMillis, (nowMillis) => void (heardAtMillis = nowMillis))
  return {
    heard: (from) => (from === first ? noteBeat : Effect.void),
    rest: (dueInMillis) =>
      Effect.flatMap(monotonicMillis, (nowMillis) => {
        const shiftMillis = restInStep(intervalMillis, nowMillis - heardAtMillis) - intervalMillis
        return Effect.sleep(Math.max(0, Math.ceil(dueInMillis + shiftMillis)))
      })
  }
}
