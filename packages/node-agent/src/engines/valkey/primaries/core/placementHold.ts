/** What keeps the elected agent from starting a failover by itself. */
import { shortDuration } from "../../../../core/shortDuration.ts"

/** The settings, and what has happened. */
export interface HoldFacts {
  readonly mode: "advise" | "act"
  readonly cooldownMillis: number
  readonly isLeader: boolean
  readonly isPaused: boolean
  /** Time since the last failover or attempt, or since this agent began to lead. */
  readonly quietMillis: number
  /** Attempts in a row in which the replica did not take over. */
  readonly timeouts: number
}

/** Undefined if nothing does. */
export const placementHold = (facts: HoldFacts): string | undefined => {
  const { cooldownMillis, isLeader, isPaused, mode, quietMillis, timeouts } = facts
  if (mode !== "act") return "primaries.mode is advise"
  if (!isLeader) return "this agent is not the elected leader"
  if (isPaused) return "operators paused the agents"
  // Each such attempt holds writes back for 10 s, so the next one comes ever later.
  const backoffMillis = timeouts === 0 ? 0 : Math.min(3_600_000, 60_000 * 2 ** timeouts)
  const left = Math.max(cooldownMillis, backoffMillis) - quietMillis
  return left > 0 ? `the cooldown ends in ${shortDuration(left)}` : undefined
}
