/**
 * When a voter without a promise may vote. It is new or has lost its file, and cannot tell which.
 *
 * Suppose that a leads with b's vote, and is cut off. b and c restart without their files. If they voted at once, they
 * would elect a second leader beside a. So such a voter waits until one of these holds:
 *
 * 1. Every other voter has had no promise at some moment since this one started. Then none of them leads with a vote
 *    that this one has forgotten, and it votes at once. So a cluster's first election needs all of its voters.
 * 2. A voter with the same list has a promise, and does not doubt its list (`changedList.ts`). The cluster exists, and
 *    this one waits as after any restart. If that voter has a longer lease, or last voted under one, this one waits out
 *    that lease.
 * 3. Such a voter has a list from which a deploy may lead to ours. This one then acts as if its file had that list: it
 *    doubts its own, and votes under the other meanwhile (`earlierSettings.ts`).
 *
 * A sitting leader gets the vote at once, so that a new voter does not interrupt its term: while its lease runs, no
 * other leader exists. Rule 1 can still end the wait after that.
 */
import { isSameList } from "./changedList.ts"
import { mayPrecede } from "./earlierSettings.ts"
import { outlastMillis } from "./leaseAcceptor.ts"
import { nothing, request, type Step } from "./leaseBid.ts"
import type { LeasedQuorumState } from "./leasedQuorumState.ts"
import type { LeaseAnswer, LeaseMessage } from "./leaseMessages.ts"

/** Applies rule 1 once no voter is awaited any more. */
export const withAwaited = (state: LeasedQuorumState, awaited: ReadonlyArray<string>): LeasedQuorumState => {
  const { acceptor } = state
  if (awaited.length > 0 || !acceptor.startedBlank) return { ...state, awaited }
  const bootUntilMillis = state.startedMillis
  // A leader that this voter has joined meanwhile may have given out leases.
  const lastingMillis = acceptor.promised > 0 ? acceptor.lastingMillis : 0
  return { ...state, awaited, acceptor: { ...acceptor, isUnsure: false, bootUntilMillis, lastingMillis } }
}

/** Notes what a message from a member with our settings shows. */
export const hearWhileBlank = (
  before: LeasedQuorumState,
  from: string,
  message: LeaseMessage,
  nowMillis: number
): Step => {
  const isBlank = before.acceptor.promised === 0
  const isAwaited = before.awaited.includes(from)
  if (message._tag === "Release" || !(isBlank || (isAwaited && message._tag === "Answer"))) return [before, nothing]
  const state = isBlank
    ? { ...before, heardWhileBlank: new Map(before.heardWhileBlank).set(from, message.run) }
    : before
  const queries = (ids: ReadonlyArray<string>, fields = {}) =>
    ids.map((to) => ({ _tag: "Send", to, message: { ...request(state, "query", 0, nowMillis), ...fields } }) as const)
  // Only a response proves that the sender was blank after our start. Asking back saves waiting for the next round.
  if (message._tag === "Request") {
    const isNews = state.acceptor.isUnsure ? isAwaited : state.peers.get(from)?.withholds === true
    const mayAskBack = message.kind === "query" && message.asksBack !== true
    return [state, queries(isNews && mayAskBack ? [from] : [], { asksBack: true })]
  }
  if (message.asker !== state.run || message.doubtsList === true) return [state, nothing]
  // A voter that was blank at first may have voted since.
  const informs = isBlank && message.promised > 0 && (isAwaited || state.acceptor.isUnsure)
  const informed = informs ? waitingOut(state, message.earlierLeaseMillis ?? 0) : state
  if (!isAwaited || (message.promised > 0 && message.wasBlank !== true)) return [informed, nothing]
  const awaited = state.awaited.filter((id) => id !== from)
  const others = state.members.filter((id) => id !== state.self)
  return [withAwaited(informed, awaited), queries(awaited.length === 0 ? others : [])]
}

/** Notes what a response from a member with other settings shows. */
export const learnEarlier = (state: LeasedQuorumState, answer: LeaseAnswer): LeasedQuorumState => {
  const { acceptor, members, self } = state
  const { earlierLeaseMillis = 0, promised, settings } = answer
  const informs = answer.asker === state.run && promised > 0 && answer.doubtsList !== true
  if (acceptor.promised > 0 || !informs || settings === undefined || !mayPrecede(state, settings)) return state
  const listDoubt =
    acceptor.isUnsure && !isSameList(settings.voters, members)
      ? { earlier: settings.voters, ofEarlier: new Set<string>(), ofNew: new Set([self]) }
      : acceptor.listDoubt
  // Others take the spent epoch for a promise, and so learn from this voter after the deploy has replaced that member.
  const spentEpoch = acceptor.isUnsure ? Math.max(state.spentEpoch, promised) : state.spentEpoch
  const highestEpoch = Math.max(state.highestEpoch, spentEpoch)
  return waitingOut(
    { ...state, earlier: settings, spentEpoch, highestEpoch, acceptor: { ...acceptor, listDoubt } },
    Math.max(settings.leaseMillis, earlierLeaseMillis)
  )
}

/** The cluster exists, and the forgotten vote may have been given under this lease. */
const waitingOut = (state: LeasedQuorumState, leaseMillis: number): LeasedQuorumState => {
  const { acceptor, startedMillis, timing } = state
  const longestMillis = Math.max(leaseMillis, acceptor.earlierLeaseMillis ?? 0)
  const bootUntilMillis = Math.max(acceptor.bootUntilMillis, startedMillis + outlastMillis(longestMillis, timing))
  const earlierLeaseMillis = longestMillis > timing.leaseMillis ? longestMillis : undefined
  return { ...state, acceptor: { ...acceptor, isUnsure: false, bootUntilMillis, earlierLeaseMillis } }
}
