/**
 * What a voter does when a leader's death is proven.
 *
 * A leader's renewals name its proof. A process on its machine tells all voters of the death, and each frees its grant
 * as after a release. That is safe because the dead run counts on no vote any more, and had lent its own to itself. The
 * death of any other voter changes nothing: a leader may still count on the vote that it gave.
 *
 * A lone voter has nobody to tell. It stores its proof with its vote, and the next process skips the wait after a
 * restart if that run has released or is proven dead. Both lists must name it alone, or the vote may have gone to
 * another node.
 */
import { withoutRun } from "./incarnations.ts"
import { isOf } from "./leaseAcceptor.ts"
import type { LeasedQuorumState } from "./leasedQuorumState.ts"
import type { LeaseMessage } from "./leaseMessages.ts"
import type { VotedUnder } from "./votedUnder.ts"

/** Time for the other voters to hear of the death, before this one bids. */
const noticeMillis = 50

/** Notes the proof in a member's renewal. */
export const hearProof = (state: LeasedQuorumState, holder: string, message: LeaseMessage): LeasedQuorumState => {
  if (message._tag !== "Request" || message.proof === undefined) return state
  const { epoch, proof, run } = message
  const known = state.provable
  const isNews = known === undefined || epoch > known.epoch || (epoch === known.epoch && proof !== known.proof)
  return isNews ? { ...state, provable: { holder, run, epoch, proof } } : state
}

/** Whether a message is a late one of a leader that is proven dead. It would get the grant again. */
export const isFromDead = ({ dead }: LeasedQuorumState, from: string, { run }: LeaseMessage): boolean =>
  dead?.holder === from && dead.run === run

/** Ends the leader with this proof, if this voter knows it. */
export const hearDeath = (state: LeasedQuorumState, proof: string, nowMillis: number): LeasedQuorumState => {
  const { acceptor, provable: dead } = state
  if (dead?.proof !== proof || state.dead?.proof === proof) return state
  const { epoch, holder, run } = dead
  const { grant } = acceptor
  const isGranted = grant !== undefined && isOf(grant, holder, run) && nowMillis < grant.expiresAtMillis
  const peers = new Map(
    [...state.peers].map(([id, peer]) =>
      peer.grant?.holder === holder && peer.grant.epoch <= epoch ? [id, { ...peer, grant: undefined }] : [id, peer]
    )
  )
  const contacts = new Map(state.contacts)
  const contact = contacts.get(holder)
  const process = contact && withoutRun(contact.process, run)
  if (contact !== undefined && process !== undefined) contacts.set(holder, { ...contact, process })
  else contacts.delete(holder)
  if (process === undefined) peers.delete(holder)
  return {
    ...state,
    dead,
    acceptor: isGranted ? { ...acceptor, grant: { ...grant, expiresAtMillis: nowMillis } } : acceptor,
    peers,
    contacts,
    // Another process of that node may not know the dead run's promises.
    spentEpoch: Math.max(state.spentEpoch, state.highestEpoch, epoch),
    highestEpoch: Math.max(state.highestEpoch, epoch),
    backOffUntilMillis: Math.max(state.backOffUntilMillis, nowMillis + noticeMillis)
  }
}

/** Whether a list names this node alone. */
export const isAlone = (self: string, voters: ReadonlyArray<string>): boolean => voters.every((id) => id === self)

/** Lets a lone voter vote at once. `isProvenDead` is about the run whose proof is stored. */
export const skipWaitIfAlone = (
  state: LeasedQuorumState,
  voted: VotedUnder | undefined,
  isProvenDead: boolean
): LeasedQuorumState => {
  const { acceptor, members, self, startedMillis } = state
  const hasEnded = voted !== undefined && (voted.hasReleased === true || isProvenDead)
  return hasEnded && isAlone(self, voted.voters) && isAlone(self, members)
    ? { ...state, acceptor: { ...acceptor, bootUntilMillis: startedMillis } }
    : state
}
