/** When a group is looked at again before the next pass. */
import type { StayReason } from "../PlacementDecision.ts"
import type { GuardLimits, GuardState } from "./transferGuards.ts"

/** The least time between two looks at a group, in ms. */
const pauseMillisMin = 5000
/** Time between two looks at a group that an agent which has just started cannot tell much of for noise, in ms. */
const noisyPauseMillis = 10_000

/**
 * The next look at a group, Infinity for with the next pass: when what it waits for may be over. A wish is judged evenly over the time for which
 * it must hold, and an engine in trouble is asked again after as long as the trouble has lasted.
 */
export const lookAgainMillis = (
  reason: StayReason | undefined,
  guards: GuardState,
  limits: GuardLimits,
  {
    isStarting = false,
    nowMillis,
    sinceMillis
  }: { readonly nowMillis: number; readonly sinceMillis: number; readonly isStarting?: boolean }
): number => {
  if (reason === undefined) return Number.POSITIVE_INFINITY
  if (isStarting && reason._tag === "gainTooSmall" && reason.gainMillis > 0)
    return nowMillis + noisyPauseMillis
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

/** Until the wish should be judged again, so that it is judged often enough by the time that it has held for long enough. */
const judgingPause = ({ wish }: GuardState, { persistenceMillis, persistenceRounds }: GuardLimits): number =>
  wish === undefined || wish.evaluations >= persistenceRounds
    ? Number.POSITIVE_INFINITY
    : persistenceMillis / (persistenceRounds - 1)

/** How long after an attempt leadership may still arrive, in ms. */
const arrivalMillis = 60_000

/** After an attempt leadership may be on its way to this node, whose agent then decides. */
const arrivalPause = ({ attempts }: GuardState, nowMillis: number): number => {
  const agoMillis = nowMillis - (attempts.at(-1)?.atMillis ?? Number.NEGATIVE_INFINITY)
  return agoMillis < arrivalMillis ? agoMillis : Number.POSITIVE_INFINITY
}
