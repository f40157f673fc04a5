/**
 * Decides when a starting node has joined on SWIM. A refused node stays outside until a member admits it. As a cluster
 * of one it would look ready, and a rolling restart would then lock out the next node too.
 */

/** What is seen of SWIM at one round. */
export interface JoinObservation {
  /** What came of the last attempt to enter through seeds; undefined before its end, and without seeds. */
  readonly lastJoin: "answered" | "no_answer" | "refused" | "name_conflict" | undefined
  /** An attempt is in progress. */
  readonly isJoining: boolean
  /** Another member is alive. */
  readonly hasCompany: boolean
}

/** How far a node has come. */
export interface StartupJoin {
  readonly isJoined: boolean
  /** A seed once said no, or the name is taken. */
  readonly wasRefused: boolean
  /** Consecutive rounds with unanswered join attempts. */
  readonly quietRounds: number
}

export const notJoined: StartupJoin = { isJoined: false, wasRefused: false, quietRounds: 0 }

/** The state one round later. A first node that gets no answer for enough rounds forms its own cluster. */
export const watchJoin = (before: StartupJoin, observation: JoinObservation, quietRoundsMax: number): StartupJoin => {
  const { hasCompany, isJoining, lastJoin } = observation
  const wasRefused = before.wasRefused || lastJoin === "refused" || lastJoin === "name_conflict"
  const quietRounds = lastJoin === "no_answer" ? before.quietRounds + 1 : 0
  const hasNobodyToAsk = lastJoin === undefined && !isJoining
  const isFirst = !wasRefused && (hasNobodyToAsk || quietRounds >= quietRoundsMax)
  return {
    wasRefused,
    quietRounds,
    isJoined: before.isJoined || hasCompany || lastJoin === "answered" || isFirst
  }
}
