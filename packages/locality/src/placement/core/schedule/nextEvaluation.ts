/** When a group is evaluated again before the next regular pass. `passSchedule.ts` explains why. */
import type { StayReason } from "../../PlacementDecision.ts"
import type { GuardLimits, GuardState } from "../transfer/transferGuards.ts"

/** The shortest wait that an evaluation sets for the next one, in ms. A change, such as new options, may end it sooner. */
export const pauseMillisMin = 5000
/**
 * Time between evaluations right after the agent's start, while measurements are still noisy, in ms. Each evaluation
 * costs requests, so many groups wait longer.
 */
const noisyPauseMillis = (groups: number): number => Math.max(10_000, 300 * groups)

/**
 * The time of a group's next evaluation: when what it waits for may be over, or Infinity for the next pass. A wanted
 * transfer is evaluated at even intervals over the time for which it must persist. A failing engine is tried again
 * after as long as it has been failing. So is a group that a drain has failed to move, whatever held it back.
 */
export const nextEvaluationMillis = (
  reason: StayReason | undefined,
  guards: GuardState,
  limits: GuardLimits,
  {
    groups = 1,
    isEvacuating = false,
    isStarting = false,
    nowMillis,
    sinceMillis
  }: {
    readonly nowMillis: number
    readonly sinceMillis: number
    readonly isStarting?: boolean
    /** This node is draining, and still has to hand the group over. */
    readonly isEvacuating?: boolean
    readonly groups?: number
  }
): number => {
  if (isEvacuating && reason?._tag !== "draining") return nowMillis + Math.max(pauseMillisMin, nowMillis - sinceMillis)
  if (reason === undefined) return Number.POSITIVE_INFINITY
  if (isStarting && reason._tag === "gainTooSmall" && reason.gainMillis > 0) return nowMillis + noisyPauseMillis(groups)
  const pauseMillis =
    reason._tag === "engineError" || reason._tag === "electing"
      ? nowMillis - sinceMillis
      : reason._tag === "notLeader"
        ? arrivalPause(guards, nowMillis)
        : "remainingMillis" in reason
          ? Math.min(reason.remainingMillis ?? Number.POSITIVE_INFINITY, judgingPause(guards, limits))
          : Number.POSITIVE_INFINITY
  return nowMillis + Math.max(pauseMillisMin, pauseMillis)
}

/** Time until a wanted transfer is evaluated again, so that it has enough evaluations when it has persisted long enough. */
const judgingPause = ({ wish }: GuardState, { persistenceMillis, persistenceRounds }: GuardLimits): number =>
  wish === undefined || wish.evaluations >= persistenceRounds
    ? Number.POSITIVE_INFINITY
    : persistenceMillis / (persistenceRounds - 1)

/** How long after an attempt leadership may still arrive, in ms. */
const arrivalMillis = 60_000

/** After an attempt, this node may be about to lead, and its agent must notice that. It checks at growing intervals. */
const arrivalPause = ({ attempts }: GuardState, nowMillis: number): number => {
  const agoMillis = nowMillis - (attempts.at(-1)?.atMillis ?? Number.NEGATIVE_INFINITY)
  return agoMillis < arrivalMillis ? agoMillis : Number.POSITIVE_INFINITY
}
