/**
 * Keeps nodes with different election settings from leading together, as long as they hear each other.
 *
 * Voters refuse nodes with other settings, but that does not make two quorums share a voter. Suppose that a deploy
 * grows the voters from a, b, c to a, b, c, d, e, and has reached c, d and e. Then a leads with b's vote, and c, d and
 * e are a quorum of the new list. A shorter lease has the same effect: a restarted voter waits out its new lease, while
 * the leader still counts on the old one. Such settings _clash_.
 *
 * So a message to a node that may disagree carries the sender's settings and its _claim_: the lease that the sender
 * holds, bids for, or has voted for. Voters report their votes because a leader may be out of earshot: a does not list
 * d, and learns from c that d leads.
 *
 * 1. While a claim with clashing settings lasts, a node neither bids nor votes for a new leader. In the example, c
 *    waits for a.
 * 2. A candidate waits for the responses of live members whose settings clash, until its bid times out. If a and d bid
 *    at once, c hears one of them first. It then either refuses d, or tells a of its vote for d.
 * 3. If both sides have a leader, as after a network cut, a fixed order of the settings picks the one that stops. Its
 *    voters stop renewing too.
 * 4. No node waits for a lower version of the agents' list. Otherwise the voters that `recover-quorum` gave up could
 *    block the survivors.
 *
 * Unlike a shared voter, these rules depend on messages that arrive. A majority of one list elects alone if none of its
 * nodes exchanges lease messages with the other leader.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import { isLive } from "../../../leadership/core/liveness.ts"
import { reportGrant } from "./leaseAcceptor.ts"
import { type Bid, configOf, type LeasedQuorumEffect, type LeasedQuorumState } from "./leasedQuorumState.ts"
import type { GrantReport, LeaseAnswer, LeaseRelease, LeaseRequest, LeaseSettings } from "./leaseMessages.ts"

type Claim = LeasedQuorumState["claims"][number]

const settingsOf = ({ listVersion, members, timing }: LeasedQuorumState): LeaseSettings => ({
  voters: members,
  leaseMillis: timing.leaseMillis,
  listVersion
})

const mustOverlap = ({ members }: LeasedQuorumState, { voters }: LeaseSettings): boolean =>
  quorumSize(members.length) + quorumSize(voters.length) > new Set([...members, ...voters]).size

/** Whether this node could help to elect a leader beside one with these settings, and so must wait for it. */
export const clashes = (state: LeasedQuorumState, theirs: LeaseSettings): boolean =>
  theirs.listVersion >= state.listVersion &&
  (!mustOverlap(state, theirs) || theirs.leaseMillis > state.timing.leaseMillis)

/**
 * The order of rule 3. It begins with the version and the lease, because only the side that is behind in those sees a
 * clash.
 */
const outranks = (one: LeaseSettings, other: LeaseSettings): boolean => {
  const lead =
    one.listVersion - other.listVersion ||
    one.leaseMillis - other.leaseMillis ||
    one.voters.length - other.voters.length
  return lead === 0 ? configOf(one.voters, one) < configOf(other.voters, other) : lead > 0
}

/** The claim for which this node waits, and of several the one that ends last. */
export const awaitedClaim = ({ claims }: LeasedQuorumState, nowMillis: number): Claim | undefined =>
  claims.findLast(({ untilMillis }) => nowMillis < untilMillis)

/** Whether a leader with this node's settings must give way to another leader. */
export const isOutranked = (state: LeasedQuorumState, nowMillis: number): boolean =>
  state.claims.some(
    ({ established, settings, untilMillis }) =>
      established && nowMillis < untilMillis && outranks(settings, settingsOf(state))
  )

/** Whether a live member with clashing settings has yet to respond to the bid. */
export const awaitsResponse = (state: LeasedQuorumState, { refusedBy, votes }: Bid, nowMillis: number): boolean =>
  state.clashing.some(
    (id) =>
      !refusedBy.includes(id) &&
      !votes.has(id) &&
      isLive(state.contacts.get(id), nowMillis, state.timing.deadAfterMillis)
  )

/**
 * Adds this node's settings and claim to a message, unless the receiver is known to agree. So a healthy cluster sends
 * neither.
 */
export const withClaim = (
  state: LeasedQuorumState,
  effect: LeasedQuorumEffect,
  nowMillis: number
): LeasedQuorumEffect => {
  if (effect._tag !== "Send" || effect.message._tag === "Release" || agrees(state, effect.to, nowMillis)) return effect
  // A vote under earlier settings is no claim under these.
  const claim = state.earlier === undefined ? ownClaim(state, nowMillis) : null
  const settings = settingsOf(state)
  return { ...effect, message: { ...effect.message, settings, ...(claim === null ? {} : { claim }) } }
}

/**
 * A leader trusts only the last round: the member may have restarted with other settings, behind a link that works one
 * way.
 */
const agrees = (state: LeasedQuorumState, id: string, nowMillis: number): boolean => {
  const { contacts, others, role, timing } = state
  if (others.has(id)) return false
  return role._tag === "Holder"
    ? nowMillis - (role.votes.get(id) ?? -Infinity) < 1.5 * timing.heartbeatMillis
    : isLive(contacts.get(id), nowMillis, timing.deadAfterMillis)
}

const ownClaim = ({ acceptor, role, self, timing }: LeasedQuorumState, nowMillis: number): GrantReport | null => {
  if (role._tag === "Holder") {
    // With the guard, which covers the drift of the receiver's clock.
    const remainingMillis = Math.max(0, role.validUntilMillis + timing.guardMillis - nowMillis)
    return { holder: self, epoch: role.epoch, remainingMillis, established: true }
  }
  const grant = reportGrant(acceptor, nowMillis)
  if (grant?.holder !== self) return grant
  return role._tag === "Candidate" ? { ...grant, established: false } : null
}

/** Notes the settings and the claim in a message, if it has any. */
export const hearClaim = (
  before: LeasedQuorumState,
  from: string,
  { claim, settings }: LeaseRequest | LeaseAnswer,
  nowMillis: number
): LeasedQuorumState => {
  if (settings === undefined) return before
  const rest = before.clashing.filter((id) => id !== from)
  if (!clashes(before, settings)) return { ...before, clashing: rest }
  const state = { ...before, clashing: before.members.includes(from) ? [...rest, from] : rest }
  if (claim === undefined || (claim.holder !== from && hasOurSettings(state, claim.holder, nowMillis))) return state
  const { epoch, established, holder, remainingMillis } = claim
  // The holder may renew after it has spoken. Two rounds let its next message arrive, even if one is lost.
  const untilMillis = nowMillis + Math.min(remainingMillis, settings.leaseMillis) + 2 * state.timing.heartbeatMillis
  const live = state.claims.filter((known) => nowMillis < known.untilMillis)
  const same = live.find((known) => known.holder === holder && known.established === established)
  const heard: Claim = {
    holder,
    established,
    settings,
    epoch: Math.max(epoch, same?.epoch ?? 0),
    untilMillis: Math.max(untilMillis, same?.untilMillis ?? 0)
  }
  // Our leader's token must be higher, though its quorum may have promised nothing to this one. A sitting leader rebids.
  const spentEpoch = established ? Math.max(state.spentEpoch, epoch) : state.spentEpoch
  const sharesToken = established && state.role._tag === "Holder" && state.role.epoch === epoch
  return {
    ...state,
    claims: [...live.filter((known) => known !== same), heard].toSorted((a, b) => a.untilMillis - b.untilMillis),
    spentEpoch,
    highestEpoch: Math.max(state.highestEpoch, spentEpoch, sharesToken ? epoch + 1 : 0)
  }
}

/** A voter still reports its vote after the deploy has replaced the process that got it. */
const hasOurSettings = (state: LeasedQuorumState, id: string, nowMillis: number): boolean =>
  id === state.self ||
  (!state.others.has(id) && isLive(state.contacts.get(id), nowMillis, state.timing.deadAfterMillis))

/** A node has our settings now, so its lease under other settings has ended, however long that was to last. */
export const forgetClaims = (state: LeasedQuorumState, id: string): LeasedQuorumState =>
  state.clashing.includes(id) || state.claims.some(({ holder }) => holder === id)
    ? {
        ...state,
        clashing: state.clashing.filter((other) => other !== id),
        claims: state.claims.filter(({ holder }) => holder !== id)
      }
    : state

/**
 * A release ends a claim. But a leader's claim stays if its successor could win without our quorum, so that the two
 * don't race.
 */
export const withdrawClaim = (state: LeasedQuorumState, from: string, release: LeaseRelease): LeasedQuorumState => {
  const claims = state.claims.filter(
    ({ epoch, established, holder, settings }) =>
      holder !== from || epoch > release.epoch || (established && !mustOverlap(state, settings))
  )
  return claims.length === state.claims.length ? state : { ...state, claims }
}
