/**
 * The candidate: when a node that does not lead makes a bid, how the bid is decided, and how a failed bid is withdrawn.
 *
 * Most rules here only make elections end sooner, but safety depends on this one: a vote counts only for the bid that
 * it answers. Suppose that b grants a's bid for epoch 1, and its response is delayed. a abandons the bid and releases
 * it, so b is free to elect c. If a then counted the late response for its next bid, a and c would both lead with b's
 * vote.
 */
import { acceptRelease, activeGrant, isBooting, isReservedForAnother } from "./leaseAcceptor.ts"
import { nothing, openBid, sendAll, type Step, validUntil, withVote } from "./leaseBid.ts"
import { type Bid, isYounger, type LeasedQuorumState } from "./leasedQuorumState.ts"
import { becomeHolder } from "./leaseHolder.ts"
import type { LeaseAnswer, LeaseRelease } from "./leaseMessages.ts"
import { couldWin, mayStillWin, preferredTo } from "./leasePreference.ts"
import { awaitedClaim, awaitsResponse } from "./otherLeaders.ts"

/** Bids once it is this node's turn: the smallest live member at once, each further one a moment later. */
export const pollFollower = (state: LeasedQuorumState, nowMillis: number): Step => {
  // The wait for its turn starts when a reservation ends; else all members would be due at that same moment.
  if (
    state.acceptor.isUnsure ||
    state.acceptor.listDoubt !== undefined ||
    !couldWin(state, nowMillis) ||
    isReservedForAnother(state.acceptor, state.self, nowMillis)
  ) {
    return [closed(state, nowMillis), nothing]
  }
  const openSinceMillis = state.openSinceMillis ?? nowMillis
  const open = state.openSinceMillis === undefined ? { ...state, openSinceMillis } : state
  return nowMillis >= Math.max(turnMillis(open, openSinceMillis, nowMillis), open.backOffUntilMillis)
    ? tryToBid(open, nowMillis)
    : [open, nothing]
}

/** After a restart, the preferred members learn only with their next query that this node votes again. */
export const turnMillis = (state: LeasedQuorumState, openSinceMillis: number, nowMillis: number): number => {
  const { acceptor, self, startedMillis, timing } = state
  const ahead = preferredTo(state, self, nowMillis).length
  const hasWaited = acceptor.bootUntilMillis > startedMillis
  const knownMillis = ahead > 0 && hasWaited ? acceptor.bootUntilMillis + timing.heartbeatMillis : -Infinity
  return Math.max(openSinceMillis, knownMillis) + ahead * timing.deferMillis
}

/** Leadership is not to be had now; once somebody leads, bids do arrive in time. */
const closed = (state: LeasedQuorumState, nowMillis: number): LeasedQuorumState => {
  const lateBids = activeGrant(state.acceptor, nowMillis)?.established === true ? 0 : state.lateBids
  return state.openSinceMillis === undefined && state.lateBids === lateBids
    ? state
    : { ...state, openSinceMillis: undefined, lateBids }
}

/** Bids unless this node's own vote, a reservation or the wait after a restart stands against it. */
export const tryToBid = (state: LeasedQuorumState, nowMillis: number): Step => {
  const mayBid =
    state.role._tag === "Follower" &&
    !isYounger(state, nowMillis) &&
    !isBooting(state.acceptor, nowMillis) &&
    !isReservedForAnother(state.acceptor, state.self, nowMillis) &&
    couldWin(state, nowMillis)
  if (!mayBid) return [state, nothing]
  const [next, bid, effects] = openBid(state, nowMillis)
  if (!bid.votes.has(state.self)) return [state, nothing]
  const [settled, lead] = settleBid(next, bid, nowMillis)
  return [settled, [...effects, ...lead]]
}

/** Counts a vote for the current bid, and for no other. */
export const countCandidateVote = (
  state: LeasedQuorumState,
  bid: Bid,
  { answer, from, nowMillis }: { readonly answer: LeaseAnswer; readonly from: string; readonly nowMillis: number }
): Step => {
  if (answer.epoch !== bid.epoch) return [state, nothing]
  const votes = withVote(bid.votes, from, Math.min(answer.sentAtMillis, nowMillis))
  return settleBid(state, { ...bid, votes }, nowMillis)
}

/**
 * Notes who refused the bid. If the vote went to the bid of a preferred member, this node waits for its turn again. A
 * random pause would not part two bids: it may be shorter than a poll, or than a write to a slow disk.
 */
export const countRefusal = (
  state: LeasedQuorumState,
  from: string,
  { epoch, grant }: LeaseAnswer,
  nowMillis: number
): Step => {
  const { role } = state
  if (role._tag !== "Candidate" || role.bid.epoch !== epoch || role.bid.refusedBy.includes(from))
    return [state, nothing]
  const givesWay = grant?.established === false && preferredTo(state, state.self, nowMillis).includes(grant.holder)
  // The bid may have its quorum already, and have waited only for this response.
  return settleBid(
    givesWay ? { ...state, openSinceMillis: undefined } : state,
    { ...role.bid, refusedBy: [...role.bid.refusedBy, from] },
    nowMillis
  )
}

/** Withdraws a bid that can no longer win or has timed out. The next bid follows after a random pause. */
export const pollCandidate = (state: LeasedQuorumState, bid: Bid, nowMillis: number, random: number): Step => {
  const { deferMillis, heartbeatMillis } = state.timing
  if (awaitedClaim(state, nowMillis) !== undefined)
    return abandon(state, bid, nowMillis, nowMillis + random * heartbeatMillis)
  if (nowMillis < validUntil(state, bid.votes)) return settleBid(state, bid, nowMillis)
  const wasRefused = bid.refusedBy.length > 0
  // A refusal only means "not yet", so this pause is short.
  if (wasRefused && !mayStillWin(state, bid.refusedBy, nowMillis))
    return abandon(state, bid, nowMillis, nowMillis + (random * deferMillis) / 2)
  if (nowMillis - bid.sentAtMillis < timeoutMillis(state, bid)) return [state, nothing]
  // A refusal shows a competing bid, not a slow network. Longer timeouts would only keep that bid from winning.
  const lateBids = wasRefused ? state.lateBids : state.lateBids + 1
  const pauseMillis = random * Math.max(heartbeatMillis, 2 * roundTripMillis(state))
  return abandon({ ...state, lateBids }, bid, nowMillis, nowMillis + pauseMillis)
}

/** The time allowed for a vote. It doubles with each late bid, so that a slow network or disk still elects a leader. */
const roundTripMillis = ({ lateBids, timing }: LeasedQuorumState): number =>
  Math.min((timing.heartbeatMillis / 2) * 2 ** lateBids, timing.leaseMillis / 2)

/** A cluster's first bid waits longest, because new processes respond late. */
const timeoutMillis = (state: LeasedQuorumState, bid: Bid): number =>
  bid.isFirst ? state.timing.leaseMillis / 2 : roundTripMillis(state)

const settleBid = (state: LeasedQuorumState, bid: Bid, nowMillis: number): Step => {
  const validUntilMillis = validUntil(state, bid.votes)
  const mustWait =
    awaitedClaim(state, nowMillis) !== undefined ||
    (awaitsResponse(state, bid, nowMillis) && nowMillis - bid.sentAtMillis < timeoutMillis(state, bid))
  return nowMillis >= validUntilMillis || mustWait
    ? [{ ...state, role: { _tag: "Candidate", bid } }, nothing]
    : becomeHolder(state, bid, validUntilMillis, nowMillis)
}

/** Frees the votes lent to a bid that came to nothing; its epoch is never counted again. */
export const abandon = (state: LeasedQuorumState, bid: Bid, nowMillis: number, backOffUntilMillis: number): Step => {
  const release: LeaseRelease = { _tag: "Release", epoch: bid.epoch, reserveFor: null, run: state.run }
  const acceptor = acceptRelease(state.acceptor, state.self, release, {
    nowMillis,
    reserveMillis: state.timing.reserveMillis
  })
  return [{ ...state, role: { _tag: "Follower" }, acceptor, backOffUntilMillis }, sendAll(state, release)]
}
