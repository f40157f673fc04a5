/** When the agents' leader may start a failover by itself: the mode, the pause, the cooldown and the backoff. */
import { shortDuration } from "../../../core/shortDuration.ts"
import type { HandOverFailed } from "../../../engines/HandOver.ts"

/** The failed attempts since the last success. */
export interface Failures {
  /** How many of them double the wait. */
  readonly backoffs: number
  readonly last: string | undefined
}

export const noFailures: Failures = { backoffs: 0, last: undefined }

/** An attempt that paused writes backs off. Where placement is only a preference, every attempt does. */
export const afterFailure = (
  before: Failures,
  { detail, kind, reason }: Pick<HandOverFailed, "detail" | "kind" | "reason">,
  isPreference: boolean
): Failures => {
  if (reason === "blocked") return before
  const backsOff = isPreference || kind === "unknown"
  return { backoffs: before.backoffs + Number(backsOff), last: detail }
}

interface HoldFacts {
  readonly mode: "advise" | "act"
  readonly cooldownMillis: number
  readonly isLeader: boolean
  readonly isPaused: boolean
  /** Time since the last failover or attempt, or since this agent began to lead. */
  readonly quietMillis: number
  readonly backoffs: number
}

/** Says what holds all failovers back, or returns `undefined`. */
export const placementHold = (facts: HoldFacts): string | undefined => {
  const { cooldownMillis, isLeader, isPaused, mode, quietMillis, backoffs } = facts
  if (mode !== "act") return "primaries.mode is advise"
  if (!isLeader) return "this agent is not the elected leader"
  if (isPaused) return "operators paused the agents"
  const backoffMillis = backoffs === 0 ? 0 : Math.min(3_600_000, 60_000 * 2 ** backoffs)
  const left = Math.max(cooldownMillis, backoffMillis) - quietMillis
  if (left <= 0) return undefined
  return backoffMillis > cooldownMillis
    ? `the last attempt failed, and the next one is in ${shortDuration(left)}`
    : `the cooldown ends in ${shortDuration(left)}`
}
