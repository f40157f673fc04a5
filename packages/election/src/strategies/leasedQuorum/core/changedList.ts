/**
 * When a voter that last voted under another list may vote. Its file may have missed lists in between.
 *
 * Suppose that a was removed from a, b, c, and that b leads b, c, d. A deploy then goes to a, b, e. b refuses that
 * list, but a's old file allows it, and a and the new e would elect a second leader. So such a voter waits until one of
 * these holds:
 *
 * 1. A majority of its earlier list runs that list or the new one. A list in between could have elected only with the
 *    vote of one of them.
 * 2. Every voter runs the new list, so none has refused it.
 * 3. A voter of the new list has a promise and no such doubt, or a sitting leader asks for the vote.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import type { ListDoubt } from "./leaseAcceptor.ts"
import type { LeasedQuorumState } from "./leasedQuorumState.ts"
import type { LeaseMessage, LeaseSettings } from "./leaseMessages.ts"

export const isSameList = (one: ReadonlyArray<string>, other: ReadonlyArray<string>): boolean =>
  one.length === other.length && one.every((id) => other.includes(id))

/** Notes the doubt of a voter that starts. Lists with a version change by the rules of `voterList.ts` instead. */
export const doubtList = (state: LeasedQuorumState, voted: LeaseSettings | undefined): LeasedQuorumState =>
  voted === undefined || voted.listVersion > 0 || state.listVersion > 0 || isSameList(voted.voters, state.members)
    ? state
    : withDoubt(state, { earlier: voted.voters, ofEarlier: new Set([state.self]), ofNew: new Set([state.self]) })

/** Applies rules 1 and 2. */
export const withDoubt = (state: LeasedQuorumState, doubt: ListDoubt | undefined): LeasedQuorumState => {
  const isSettled =
    doubt === undefined ||
    doubt.earlier.filter((id) => doubt.ofEarlier.has(id)).length >= quorumSize(doubt.earlier.length) ||
    state.members.every((id) => doubt.ofNew.has(id))
  return { ...state, acceptor: { ...state.acceptor, listDoubt: isSettled ? undefined : doubt } }
}

/** Notes what a member's response shows. It has settings unless the member knows that both agree. */
export const hearWhileInDoubt = (state: LeasedQuorumState, from: string, message: LeaseMessage): LeasedQuorumState => {
  const doubt = state.acceptor.listDoubt
  if (doubt === undefined || message._tag !== "Answer" || message.asker !== state.run) return state
  const voters = message.verdict === "config" ? (message.settings?.voters ?? []) : state.members
  const isNew = isSameList(voters, state.members)
  const hasPromise = message.promised > 0
  if (isNew && hasPromise && message.doubtsList !== true) return withDoubt(state, undefined)
  const adding = (ids: ReadonlySet<string>, counts: boolean) => (counts ? new Set(ids).add(from) : ids)
  return withDoubt(state, {
    earlier: doubt.earlier,
    ofEarlier: adding(doubt.ofEarlier, hasPromise && (isNew || isSameList(voters, doubt.earlier))),
    ofNew: adding(doubt.ofNew, isNew)
  })
}
