/**
 * How the voters keep `EarlierGrants.holders`, the text in which a leader names who may hold one of its own leases.
 *
 * The leader sends the text with its renewals, and a voter stores it with its promise. Each vote for a bid returns the
 * voter's copy, so a new leader has the copies of a quorum, and takes the newest.
 *
 * That copy is outdated if a leader of 2.0, which records nothing, has given out leases since. So a voter erases its
 * copy when it votes for such a node, and a new leader needs a copy from every voter of a quorum. One of those would
 * have voted for that leader. A voter of 2.0 never has a copy, so its vote counts as a confirmation of every write.
 * Quorums of lists that are two changes apart need not share a voter, so another list erases the copy too.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import type { HolderCopies, LeasedQuorumState } from "./leasedQuorumState.ts"
import { type HolderRecord, isNewer, type LeaseAnswer, type LeaseRequest } from "./leaseMessages.ts"

export const noCopies: HolderCopies = { epoch: 0, found: new Map(), stored: new Map() }

/** Up to eight renewals wait for one heartbeat, which carries 64 KiB. A longer text is stored as unknown. */
const holdersLengthMax = 6000

/** What a vote says of the voter's copy. Only a bid needs the text. */
export const tellCopy = (copy: HolderRecord | undefined, { kind }: LeaseRequest): HolderRecord | null =>
  copy === undefined ? null : kind === "bid" ? copy : { epoch: copy.epoch, number: copy.number }

/** Notes the copy that came with a vote for this node. Votes for an earlier epoch are dropped. */
export const withCopy = (
  state: LeasedQuorumState,
  from: string,
  { epoch, holders, kind }: Pick<LeaseAnswer, "epoch" | "holders" | "kind">
): LeasedQuorumState => {
  if (epoch < state.copies.epoch) return state
  const copies = epoch === state.copies.epoch ? state.copies : { ...noCopies, epoch }
  const number = holders === undefined ? Infinity : holders?.epoch === epoch ? holders.number : 0
  const isFound = kind === "bid" && holders !== undefined && holders !== null && holders.epoch < epoch
  if (!isFound && copies.stored.get(from) === number) return state
  const found = isFound ? new Map(copies.found).set(from, holders) : copies.found
  return { ...state, copies: { ...copies, found, stored: new Map(copies.stored).set(from, number) } }
}

/** The text of the earlier leaders, if a quorum of this epoch has a copy. */
export const earlierHolders = ({ copies, members }: LeasedQuorumState, epoch: number): string | undefined =>
  copies.epoch === epoch && copies.found.size >= quorumSize(members.length)
    ? [...copies.found.values()].reduce((newest, copy) => (isNewer(copy, newest) ? copy : newest)).text
    : undefined

/** Makes this the leader's next text, unless it is its last. */
export const writeHolders = (state: LeasedQuorumState, epoch: number, given: string | undefined): LeasedQuorumState => {
  const { copies } = state
  const text = given !== undefined && given.length <= holdersLengthMax ? given : undefined
  if (copies.epoch !== epoch || (copies.own !== undefined && copies.own.text === text)) return state
  const own = { epoch, number: (copies.own?.number ?? 0) + 1, ...(text !== undefined && { text }) }
  return { ...state, copies: { ...copies, own } }
}

/** The renewal for this voter. It gets the text once it has shown that it keeps one, and until it has stored it. */
export const withHolders = ({ copies }: LeasedQuorumState, to: string, renewal: LeaseRequest): LeaseRequest => {
  const { own, stored } = copies
  const lacksIt = own?.epoch === renewal.epoch && (stored.get(to) ?? Infinity) < own.number
  return lacksIt ? { ...renewal, holders: own } : renewal
}

/** Whether a quorum has stored the last text of this epoch. */
export const areHoldersStored = ({ copies, members }: LeasedQuorumState, epoch: number): boolean => {
  const { own, stored } = copies
  return (
    own?.epoch === epoch &&
    [...stored.values()].filter((number) => number >= own.number).length >= quorumSize(members.length)
  )
}
