/**
 * When the voters begin to count their terms in milliseconds, so that their tokens are above those of any store.
 *
 * A voter of 2.0 counts seconds. Without a promise in milliseconds it ignores such a term, and it cannot run shards
 * with one. A rolling upgrade may still be rolled back, so it never changes the unit. The voters leap only in an
 * election that may follow a move from a store: every voter says that it has not voted since its start, and that it is
 * new or has never recorded a lease of shards.
 */
import type { LeasedQuorumState } from "./leasedQuorumState.ts"
import type { LeaseMessage } from "./leaseMessages.ts"
import type { VotedUnder } from "./votedUnder.ts"

/** The first `allowingLeap` of a voter. A store that keeps only the promise does not tell whether shards have run. */
export const firstAllowing = (self: string, promised: number, voted: VotedUnder | undefined): ReadonlySet<string> =>
  new Set(promised === 0 || (voted !== undefined && (voted.lastingMillis ?? 0) === 0) ? [self] : [])

export const allowsLeap = ({ allowingLeap, hasVoted, self }: LeasedQuorumState): boolean =>
  !hasVoted && allowingLeap.has(self)

/** Notes what a member's response says. */
export const hearOfLeap = (state: LeasedQuorumState, from: string, message: LeaseMessage): LeasedQuorumState => {
  if (message._tag !== "Answer" || state.allowingLeap.has(from) === (message.allowsLeap === true)) return state
  return { ...state, allowingLeap: state.allowingLeap.symmetricDifference(new Set([from])) }
}

export const mayLeap = (state: LeasedQuorumState): boolean =>
  allowsLeap(state) && state.members.every((id) => state.allowingLeap.has(id))
