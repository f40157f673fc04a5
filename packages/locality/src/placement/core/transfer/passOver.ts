/** What follows when an inspection has ruled out the next leader. */
import type { StayReason } from "../../PlacementDecision.ts"
import type { GroupState, PlacementLimits, Wish } from "../placementState.ts"
import type { QuorumVerdict } from "../policy/QuorumVerdict.ts"
import { pauseMillisMin } from "../schedule/nextEvaluation.ts"

/** How long a voter is left out, beyond the time that another target needs to persist. */
const passOverMillis = 60_000

/** Why the next leader may not lead. An engine that chooses for itself may take any voter that responds, which only a drain may risk. */
export const successorsFault = ({ reachability, unfit, verdict: { evacuation, target, untargeted } }: Wish) =>
  [...(unfit ?? [])].find(
    ([id]) =>
      id === target || (untargeted === true && !evacuation && reachability?.get(id)?.reachable === true)
  )?.[1]

/** What to remember about the group. `instead` is the policy's verdict without the unfit voters. */
export const passOver = (
  wish: Wish,
  instead: QuorumVerdict<StayReason>,
  { persistenceMillis, persistenceRounds }: PlacementLimits,
  nowMillis: number
): Partial<GroupState> => {
  const lookAgainMillis = nowMillis + pauseMillisMin
  if (wish.verdict.evacuation) return { lookAgainMillis }
  const untilMillis =
    nowMillis + Math.max(persistenceMillis, persistenceRounds * pauseMillisMin) + passOverMillis
  const passedOver = { voters: wish.unfit ?? new Map(), untilMillis }
  const hasAlternative = instead._tag === "Stay" && ("target" in instead.reason || "links" in instead.reason)
  if (hasAlternative) return { lookAgainMillis, passedOver }
  // A lagging voter may have caught up by the next pass.
  return successorsFault(wish)?.obstacle === "excluded" ? { passedOver } : {}
}
