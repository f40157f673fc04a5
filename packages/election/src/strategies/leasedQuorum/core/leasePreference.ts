/** The order of preference among leaders: the live member with the smallest id, willing members first. */
import { quorumSize } from "../../../core/quorumSize.ts"
import { votes } from "./incarnations.ts"
import { activeGrant, isOf } from "./leaseAcceptor.ts"
import { isUnlisted, type LeasedQuorumState, liveMembers, runTimingOf } from "./leasedQuorumState.ts"
import { awaitedClaim } from "./otherLeaders.ts"

/**
 * Live and willing members with a smaller id, smallest first; before a member that stands back, all willing ones.
 * Before this node, when it was the last to give leadership up, all live ones: those that stand back did so earlier.
 */
export const preferredTo = (state: LeasedQuorumState, id: string, nowMillis: number): ReadonlyArray<string> => {
  const last = lastHolder(state)
  const ready = isWilling(state, id, nowMillis)
  const comesLast = id === state.self && !ready && steppedDownLast(state)
  return liveMembers(state, nowMillis).filter(
    (member) =>
      member !== id &&
      member !== last &&
      !state.others.has(member) &&
      (comesLast || (isWilling(state, member, nowMillis) && (!ready || member < id)))
  )
}

/** Whether nobody has led or bid since this node released its votes. */
const steppedDownLast = ({ acceptor, highestEpoch, self }: LeasedQuorumState): boolean =>
  acceptor.released.get(self)?.epoch === highestEpoch

/** Who leads best after this node: the smallest other live member that sees a quorum, a willing one if there is any. */
export const successor = (state: LeasedQuorumState, nowMillis: number): string | undefined => {
  const able = liveMembers(state, nowMillis).filter((id) => state.peers.get(id)?.seesQuorum === true)
  return able.find((id) => isWilling(state, id, nowMillis)) ?? able[0]
}

/** Live members whose votes count: not those of an id with which two processes vote. */
const voters = (state: LeasedQuorumState, nowMillis: number): ReadonlyArray<string> =>
  liveMembers(state, nowMillis).filter((id) => {
    const process = state.contacts.get(id)?.process
    return process === undefined || votes(process, nowMillis, runTimingOf(state.timing))
  })

/** Whether this node may bid, and enough live members have, as far as it knows, a vote to give it. */
export const couldWin = (state: LeasedQuorumState, nowMillis: number): boolean => {
  if (awaitedClaim(state, nowMillis) !== undefined) return false
  const free = voters(state, nowMillis).filter((id) => {
    if (state.peers.get(id)?.withholds === true) return false
    const grant = id === state.self ? activeGrant(state.acceptor, nowMillis) : state.peers.get(id)?.grant
    return grant === undefined || grant.holder === state.self || nowMillis >= grant.expiresAtMillis
  })
  return free.length >= quorumSize(state.members.length)
}

/**
 * Whether a bid could still win: enough members are left that are alive, did not refuse it, and did not just let their
 * own lease run out.
 */
export const mayStillWin = (state: LeasedQuorumState, refusedBy: ReadonlyArray<string>, nowMillis: number): boolean => {
  const last = lastHolder(state)
  const left = voters(state, nowMillis).filter((id) => id !== last && !refusedBy.includes(id))
  return left.length >= quorumSize(state.members.length)
}

/**
 * Who leads or let its lease run out: once bids are due, it is gone or too slow, so nobody waits for it. One that has
 * been heard from since then had only lost its quorum, and keeps its place in line.
 */
const lastHolder = ({ acceptor: { grant }, contacts, dead }: LeasedQuorumState): string | undefined => {
  if (grant?.established !== true) return undefined
  // Its next process may be heard already, but cannot lead for a lease.
  if (dead !== undefined && isOf(grant, dead.holder, dead.run)) return grant.holder
  const lastSeenMillis = contacts.get(grant.holder)?.lastSeenMillis ?? -Infinity
  return lastSeenMillis > grant.expiresAtMillis ? undefined : grant.holder
}

/**
 * Whether a member does not stand aside, did not step down lately, and can save promises. One that cannot save the
 * leader's epoch does not respond to its renewals.
 */
export const isWilling = (state: LeasedQuorumState, id: string, nowMillis: number): boolean => {
  if (id === state.self)
    return (
      !state.cannotSave &&
      !state.standsAside &&
      nowMillis >= state.unwillingUntilMillis &&
      !isUnlisted(state, id, nowMillis)
    )
  const { answeredAtMillis = nowMillis, willing = true } = state.peers.get(id) ?? {}
  return willing && (state.role._tag !== "Holder" || nowMillis - answeredAtMillis < state.timing.deadAfterMillis)
}
