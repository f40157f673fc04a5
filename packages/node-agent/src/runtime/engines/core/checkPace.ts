/**
 * How often an agent reads its engines in the background. A reading asks every member about every group, so it is rare
 * while all is well.
 */

/** What a reading costs, and what the last one found. */
export interface CheckState {
  readonly heartbeatMillis: number
  readonly groups: number
  readonly agents: number
  /**
   * `observed`: the agents watch its groups anyway, and a change there causes a reading. `borrowed`: the agent has no
   * engine.
   */
  readonly engine: "observed" | "unobserved" | "borrowed"
  /** A finding is a problem, or may become one. */
  readonly isUnwell: boolean
}

/** A problem counts when it lasts this long: an election or a transfer is shorter. */
export const confirmMillis = ({ groups, heartbeatMillis }: Pick<CheckState, "groups" | "heartbeatMillis">): number =>
  Math.max(2 * heartbeatMillis, 20 * groups)

/** The longest time between two readings. */
export const restMillis = (state: CheckState): number => {
  const { agents, engine, groups, heartbeatMillis, isUnwell } = state
  if (isUnwell) return Math.max(5000, confirmMillis(state), 200 * agents)
  // Just under the 10 s for which a feature may keep its own reading of such an engine, so that the two share one.
  if (engine === "unobserved") return Math.max(9000, 100 * groups)
  const calm = Math.max(30_000, 10 * heartbeatMillis, 100 * groups)
  return engine === "borrowed" ? Math.max(calm, Math.min(300_000, 1000 * agents)) : calm
}
