/**
 * The transfers that one agent has attempted. They are shared with the other agents for a day, and limit this agent's
 * own pace.
 */
import type { GroupAttempt } from "../../../latency/exchange/RowExchange.ts"
import type { PlacementState } from "../placementState.ts"
import { dayMillis } from "./transferGuards.ts"

const attemptsKept = 1000

const minuteMillis = 60_000

/**
 * Voluntary attempts of one agent per minute: half of its groups, so that an even spread takes few minutes. A report to
 * the other agents holds 64 attempts, so they hear of each one for a minute at least.
 */
const attemptsPerMinute = (groups: number): number => Math.min(60, Math.max(6, Math.ceil(groups / 2)))

/** Adds an attempt of this agent, and forgets those older than a day. */
export const addAttempt = (attempts: ReadonlyArray<GroupAttempt>, attempt: GroupAttempt): ReadonlyArray<GroupAttempt> =>
  [...attempts.filter(({ atMillis }) => atMillis > attempt.atMillis - dayMillis), attempt].slice(-attemptsKept)

/** What is left until this agent may move another group; 0 when it may. */
export const agentCooldownMillis = ({ groups, ownAttempts }: PlacementState, nowMillis: number): number => {
  const lastOld = ownAttempts.findLastIndex(({ atMillis }) => atMillis <= nowMillis - minuteMillis)
  const recent = ownAttempts.slice(lastOld + 1).filter(({ voluntary }) => voluntary)
  const earliest = recent.at(-attemptsPerMinute(groups.size))
  return earliest === undefined ? 0 : earliest.atMillis + minuteMillis - nowMillis
}
