/** What a change in a member's liveness means for the rebalancer. */

/** A member's state, as `@coterie/membership` names it. */
export type Liveness = "alive" | "suspect" | "dead" | "left"

/**
 * Whether a transition changes who can carry load, so that the next sweep should not wait: a member that is new or
 * back, died, or left. A suspicion and its refutation are too common to react to. `previous` is undefined for a member
 * not known before.
 */
export const shouldKick = (previous: Liveness | undefined, next: Liveness): boolean => {
  if (next === "alive") return previous === undefined || previous === "dead" || previous === "left"
  return next !== "suspect"
}
