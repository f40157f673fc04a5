import type { PlacementDecision } from "../../PlacementDecision.ts"

/**
 * What an operation would cost less under the best voter, in ms; 0 where that is not known, as scores beyond every
 * distance say.
 */
export const regretMillis = ({
  action,
  leader,
  scores
}: Pick<PlacementDecision, "action" | "leader" | "scores">): number => {
  const current = leader === undefined || action._tag === "Transfer" ? undefined : scores?.[leader]
  return current === undefined || current >= 1e9 ? 0 : current - Math.min(...Object.values(scores ?? {}))
}
