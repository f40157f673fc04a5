/**
 * What a process does when another one has its id: the younger of the two neither votes nor leads, for as long as a
 * peer knows the elder.
 *
 * A restarted node briefly hears of its own previous process, and just waits until that ends.
 */
import { contact } from "../../../leadership/core/liveness.ts"
import { hearRun, type MemberRun, sameProcesses } from "./incarnations.ts"
import { nothing, type Step, validUntil } from "./leaseBid.ts"
import {
  type Bid,
  isYounger,
  type LeasedQuorumState,
  type PeerReport,
  runTimingOf,
  type Votes
} from "./leasedQuorumState.ts"
import { stopLeading } from "./leaseHolder.ts"
import { epochIn, type LeaseAnswer, type LeaseMessage } from "./leaseMessages.ts"

/**
 * What a peer said of another process with this node's id; it holds until the process that said so answers again, or is
 * unreachable for long.
 *
 * A report of this process's predecessor ends when the peer forgets the predecessor. In a rolling restart that peer
 * stops next, and never takes its report back.
 */
export const toldRival = (
  { peers, timing }: LeasedQuorumState,
  from: string,
  { rival, rivalMillis = Infinity, run: toldBy }: LeaseAnswer,
  nowMillis: number
): PeerReport["rival"] => {
  if (rival !== undefined)
    return {
      run: rival,
      toldBy,
      untilMillis: nowMillis + Math.min(rivalMillis, runTimingOf(timing).overMillis)
    }
  // The peer may run twice too, and its other process may not hear the rival.
  const told = peers.get(from)?.rival
  return told !== undefined && told.toldBy !== toldBy && nowMillis < told.untilMillis ? told : undefined
}

/** Notes which process of a member sent this message. Also returns the process that now speaks for the member. */
export const noteProcess = (
  before: LeasedQuorumState,
  from: string,
  message: LeaseMessage,
  nowMillis: number
): readonly [LeasedQuorumState, MemberRun] => {
  const { run } = message
  const known = before.contacts.get(from)
  const yields = message._tag === "Release" || message.yields === true
  const process = hearRun(known?.process, { run, yields }, nowMillis, runTimingOf(before.timing))
  const heard = { ...contact(known, nowMillis, before.timing.deadAfterMillis), process }
  let state: LeasedQuorumState = { ...before, contacts: new Map(before.contacts).set(from, heard) }
  if (known !== undefined && !sameProcesses(known.process, process))
    state = spendEpochs(forgetVotes(forgetReadiness(state, from), from), state.highestEpoch)
  if (process.run !== run) state = spendEpochs(state, epochIn(message))
  return [state, process]
}

/**
 * The member's last answer may be of a process that has ended. Leadership is not handed to the member until it says
 * again that it is ready.
 */
const forgetReadiness = (state: LeasedQuorumState, from: string): LeasedQuorumState => {
  const report = state.peers.get(from)
  return report === undefined
    ? state
    : { ...state, peers: new Map(state.peers).set(from, { ...report, seesQuorum: false }) }
}

/**
 * A member has another process, or one more: a vote that it lent is relied upon no longer, as the other may lend it to
 * another node.
 */
const forgetVotes = (state: LeasedQuorumState, from: string): LeasedQuorumState => {
  const { role } = state
  const without = (bid: Bid): Bid => ({ ...bid, votes: withoutVote(bid.votes, from) })
  switch (role._tag) {
    case "Follower":
      return state
    case "Candidate":
      return { ...state, role: { ...role, bid: without(role.bid) } }
    case "Holder": {
      const votes = withoutVote(role.votes, from)
      const validUntilMillis = Math.min(role.validUntilMillis, validUntil(state, votes))
      return {
        ...state,
        role: { ...role, votes, validUntilMillis, rebid: role.rebid && without(role.rebid) }
      }
    }
  }
}

const withoutVote = (votes: Votes, from: string): Votes => new Map([...votes].filter(([voter]) => voter !== from))

/**
 * Rules out bids up to `epoch`. Two majorities never win the same epoch because they share a member that remembers its
 * promise. Two processes of that member don't know each other's promises, so whoever hears both remembers for them.
 */
const spendEpochs = (state: LeasedQuorumState, epoch: number): LeasedQuorumState => ({
  ...state,
  highestEpoch: Math.max(state.highestEpoch, epoch),
  spentEpoch: Math.max(state.spentEpoch, epoch)
})

/**
 * A peer knows another process with this node's id: says so once, and stops leading as the younger. A rival that
 * `isUnheard` since this process appeared is not reported: a peer with a longer lease remembers this node's predecessor
 * for longer than this node expects.
 */
export const meetRival = (state: LeasedQuorumState, rival: string, nowMillis: number, isUnheard: boolean): Step => {
  const { role, run, startedMillis, timing } = state
  const { besideMillis, overMillis } = runTimingOf(timing)
  const isPast = rival < run && nowMillis - startedMillis < overMillis + besideMillis
  if (isPast) return [state, nothing]
  const [next, stop] =
    role._tag === "Holder" && isYounger(state, nowMillis)
      ? stopLeading(state, role, { nowMillis, reason: "doubled", to: undefined })
      : [state, nothing]
  if (isUnheard || state.namedRival === rival) return [next, stop]
  const [elder, younger] = rival < run ? [rival, run] : [run, rival]
  return [{ ...next, namedRival: rival }, [...stop, { _tag: "Doubled", id: state.self, elder, younger }]]
}
