/**
 * When a voter without a promise may vote. It is new or has lost its file, and cannot tell which.
 *
 * Suppose that a leads with b's vote, and is cut off. b and c restart without their files. If they voted at once, they
 * would elect a second leader beside a. So such a voter waits until one of these holds:
 *
 * 1. Every other voter has had no promise at some moment since this one started. Then none of them leads with a vote
 *    that this one has forgotten, and it votes at once. So a cluster's first election needs all of its voters.
 * 2. A voter with the same settings has a promise, and does not doubt its list (`changedList.ts`). The cluster exists,
 *    and this one waits as after any restart. If that voter last voted under a longer lease, this one waits out that
 *    lease.
 *
 * A sitting leader gets the vote at once, so that a new voter does not interrupt its term: while its lease runs, no
 * other leader exists.
 */
import { outlastMillis } from "./leaseAcceptor.ts"
import { nothing, request, type Step } from "./leaseBid.ts"
import type { LeasedQuorumState } from "./leasedQuorumState.ts"
import type { LeaseMessage } from "./leaseMessages.ts"

/** Applies rule 1 once no voter is awaited any more. */
export const withAwaited = (state: LeasedQuorumState, awaited: ReadonlyArray<string>): LeasedQuorumState => {
  const { acceptor } = state
  if (awaited.length > 0 || acceptor.promised > 0) return { ...state, awaited }
  const bootUntilMillis = state.startedMillis
  return { ...state, awaited, acceptor: { ...acceptor, isUnsure: false, bootUntilMillis, lastingMillis: 0 } }
}

/** Notes what a message from a member with our settings shows. */
export const hearWhileBlank = (
  before: LeasedQuorumState,
  from: string,
  message: LeaseMessage,
  nowMillis: number
): Step => {
  if (before.acceptor.promised > 0 || message._tag === "Release") return [before, nothing]
  const state = { ...before, heardWhileBlank: new Map(before.heardWhileBlank).set(from, message.run) }
  const queries = (ids: ReadonlyArray<string>, fields = {}) =>
    ids.map((to) => ({ _tag: "Send", to, message: { ...request(state, "query", 0, nowMillis), ...fields } }) as const)
  // Only a response proves that the sender was blank after our start. Asking back saves waiting for the next round.
  if (message._tag === "Request") {
    const isNews = state.acceptor.isUnsure ? state.awaited.includes(from) : state.peers.get(from)?.withholds === true
    const mayAskBack = message.kind === "query" && message.asksBack !== true
    return [state, queries(isNews && mayAskBack ? [from] : [], { asksBack: true })]
  }
  if (message.asker !== state.run || !state.awaited.includes(from) || message.doubtsList === true)
    return [state, nothing]
  const earlierEndMillis = state.startedMillis + outlastMillis(message.earlierLeaseMillis ?? 0, state.timing)
  const bootUntilMillis = Math.max(state.acceptor.bootUntilMillis, earlierEndMillis)
  const informed =
    message.promised > 0 ? { ...state, acceptor: { ...state.acceptor, isUnsure: false, bootUntilMillis } } : state
  if (message.promised > 0 && message.wasBlank !== true) return [informed, nothing]
  const awaited = state.awaited.filter((id) => id !== from)
  const others = state.members.filter((id) => id !== state.self)
  return [withAwaited(informed, awaited), queries(awaited.length === 0 ? others : [])]
}
