/** The transfers that one agent has attempted. They are shared with the other agents for a day, and limit this agent's own pace. */
import type { GroupAttempt } from "../../../latency/exchange/RowExchange.ts"
import type { PlacementState } from "../placementState.ts"
import { dayMillis } from "./transferGuards.ts"

const attemptsKept = 1000

/** Voluntary attempts of one agent per minute, over all its groups. */
const attemptsPerMinute = 6

/** Adds an attempt of this agent, and forgets those older than a day. */
export const addAttempt = (
  attempts: ReadonlyArray<GroupAttempt>,
  attempt: GroupAttempt
): ReadonlyArray<GroupAttempt> =>
  [...attempts.filter(({ atMillis }) => atMillis > attempt.atMillis - dayMillis), attempt].slice(
    -attemptsKept
  )

/** What is left until this agent may move another group; 0 when it may. */
export const agentRestMillis = ({ ownAttempts }: PlacementState, nowMillis: number): number => {
  const earliest = ownAttempts.filter(({ voluntary }) => voluntary).at(-attemptsPerMinute)
  return earliest === undefined ? 0 : Math.max(0, earliest.atMillis + 60_000 - nowMillis)
}
