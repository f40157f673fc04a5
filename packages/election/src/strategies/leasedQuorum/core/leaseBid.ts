/**
 * What candidates and holders share: the vote of the node's own acceptor, requests to the others, and how long votes
 * are valid.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import { termAfter } from "../../../leadership/core/clockTerm.ts"
import { isLive } from "../../../leadership/core/liveness.ts"
import { tellCopy, withCopy } from "./holderRecord.ts"
import { mayLeap } from "./leapToMillis.ts"
import { activeGrant, decideGrant } from "./leaseAcceptor.ts"
import {
  type Bid,
  type LeasedQuorumEffect,
  type LeasedQuorumState,
  type Votes,
  yieldsVote
} from "./leasedQuorumState.ts"
import type { LeaseMessage, LeaseRefusal, LeaseRequest } from "./leaseMessages.ts"

/** State after an event, and what to do. */
export type Step = readonly [LeasedQuorumState, ReadonlyArray<LeasedQuorumEffect>]

/** No effects. */
export const nothing: ReadonlyArray<LeasedQuorumEffect> = []

/** A message to every other member. */
export const sendAll = (
  { members, self }: LeasedQuorumState,
  message: LeaseMessage
): ReadonlyArray<Extract<LeasedQuorumEffect, { readonly _tag: "Send" }>> =>
  members.filter((id) => id !== self).map((to) => ({ _tag: "Send", to, message }))

/** A request of this node, sent now. */
export const request = (
  state: LeasedQuorumState,
  kind: LeaseRequest["kind"],
  epoch: number,
  nowMillis: number
): LeaseRequest => ({
  _tag: "Request",
  kind,
  epoch,
  sentAtMillis: nowMillis,
  config: state.config,
  run: state.run,
  ...(yieldsVote(state, nowMillis) ? { yields: true } : {}),
  ...(kind === "bid" && state.role._tag === "Holder" && { isSitting: true }),
  ...(kind !== "query" && { lastingMillis: state.role._tag === "Holder" ? state.lastingMillis : 0, holders: null }),
  ...(kind === "renew" && state.proof !== undefined && { proof: state.proof })
})

/** Queries the other members, except those whose last response is still good enough. */
export const query = (state: LeasedQuorumState, nowMillis: number): Step => [
  state,
  sendAll(state, request(state, "query", 0, nowMillis)).filter(({ to }) => needsQuery(state, to, nowMillis))
]

/**
 * Whether to query this member now. Under a stable leader the responses don't change, so each member is queried only
 * every third round. Once a renewal is missing, it is queried in every round.
 */
const needsQuery = (state: LeasedQuorumState, id: string, nowMillis: number): boolean => {
  const { deadAfterMillis, heartbeatMillis, leaseMillis } = state.timing
  // The extra half round allows for late timers and responses.
  const rounds = (count: number): number => (count + 0.5) * heartbeatMillis
  const own = activeGrant(state.acceptor, nowMillis)
  const report = state.peers.get(id)
  if (own?.established !== true || report?.grant?.epoch !== own.epoch) return true
  const contact = state.contacts.get(id)
  const isDoubled = report.rival !== undefined || contact?.process.rival !== undefined
  if (isDoubled || !report.seesQuorum) return true

  const renewedAtMillis = own.expiresAtMillis - leaseMillis
  const missesRenewal = nowMillis - renewedAtMillis >= rounds(1)
  const isOld = nowMillis - report.answeredAtMillis >= rounds(2)
  const runsOut = report.grant.expiresAtMillis <= nowMillis + rounds(1)
  // One lost query must not make a member look dead.
  const hasTwoTries = isLive(contact, nowMillis + rounds(2), deadAfterMillis)
  return missesRenewal || isOld || runsOut || !hasTwoTries
}

/** Lets this node's acceptor decide on a request from another node or from this one. */
export const vote = (
  state: LeasedQuorumState,
  from: string,
  message: LeaseRequest,
  nowMillis: number
): readonly [LeasedQuorumState, "granted" | LeaseRefusal] => {
  const [acceptor, verdict] = decideGrant(state.acceptor, from, message, {
    nowMillis,
    leaseMillis: state.timing.leaseMillis
  })
  const next = {
    ...state,
    acceptor,
    hasVoted: state.hasVoted || verdict === "granted",
    earlier: verdict === "granted" ? undefined : state.earlier,
    highestEpoch: Math.max(state.highestEpoch, acceptor.promised),
    // A higher promise is saved before this step takes effect, so saving works again.
    cannotSave: state.cannotSave && acceptor.promised === state.acceptor.promised
  }
  if (from !== state.self || verdict !== "granted") return [next, verdict]
  const own = { ...message, lastingMillis: acceptor.lastingMillis, holders: tellCopy(acceptor.holders, message) }
  return [withCopy(withLasting(next, from, own), from, own), verdict]
}

/** Notes the `lastingMillis` that came with a vote for this node. Votes for an earlier epoch are dropped. */
export const withLasting = (
  state: LeasedQuorumState,
  from: string,
  { epoch, lastingMillis }: { readonly epoch: number; readonly lastingMillis?: number | undefined }
): LeasedQuorumState => {
  const { lastingAt } = state
  const isKnown =
    epoch === lastingAt.epoch && lastingAt.voters.has(from) && lastingAt.voters.get(from) === lastingMillis
  if (epoch < lastingAt.epoch || isKnown) return state
  const voters = new Map(epoch === lastingAt.epoch ? lastingAt.voters : []).set(from, lastingMillis)
  return { ...state, lastingAt: { epoch, voters } }
}

/** The effect that saves what a vote has changed. It must run before any message is sent. */
export const persisted = (before: LeasedQuorumState, after: LeasedQuorumState): ReadonlyArray<LeasedQuorumEffect> => {
  const { holders, lastingMillis, promised } = after.acceptor
  const saved = before.acceptor
  const isSame = promised === saved.promised && lastingMillis === saved.lastingMillis && holders === saved.holders
  if (isSame && after.hasVoted === before.hasVoted && after.earlier === before.earlier) return nothing
  const { earlier, listVersion, members: voters, proof, timing } = after
  const ofLoneVoter = voters.length === 1 && proof !== undefined && { proof }
  const settings = earlier ?? { voters, leaseMillis: timing.leaseMillis, listVersion, ...ofLoneVoter }
  return [{ _tag: "Persist", promised, voted: { ...settings, lastingMillis, holders } }]
}

/** Records a granted vote. If an acceptor has granted several requests, the newest counts. */
export const withVote = (votes: Votes, from: string, sentAtMillis: number): Votes =>
  new Map(votes).set(from, Math.max(votes.get(from) ?? sentAtMillis, sentAtMillis))

/**
 * When the lease that these votes grant expires. It counts from the latest time at or after which this node sent
 * requests that a quorum has granted.
 */
export const validUntil = (state: LeasedQuorumState, votes: Votes): number => {
  const sendTimes = [...votes.values()].toSorted((a, b) => b - a)
  const counted = sendTimes[quorumSize(state.members.length) - 1]
  return counted === undefined
    ? Number.NEGATIVE_INFINITY
    : counted + state.timing.leaseMillis - state.timing.guardMillis
}

/**
 * Bids for an epoch above all known ones. The node votes for itself by the same rules as for others, and then asks all
 * other members.
 */
export const openBid = (
  state: LeasedQuorumState,
  nowMillis: number
): readonly [LeasedQuorumState, Bid, ReadonlyArray<LeasedQuorumEffect>] => {
  const epoch = termAfter(Math.max(state.highestEpoch, state.acceptor.promised), state.epochMin, mayLeap(state))
  const message = request(state, "bid", epoch, nowMillis)
  const [next, verdict] = vote(state, state.self, message, nowMillis)
  const votes: Votes = new Map(verdict === "granted" ? [[state.self, nowMillis]] : [])
  return [
    { ...next, highestEpoch: epoch },
    { epoch, sentAtMillis: nowMillis, votes, isFirst: state.highestEpoch === 0, refusedBy: [] },
    [...persisted(state, next), ...sendAll(state, message)]
  ]
}
