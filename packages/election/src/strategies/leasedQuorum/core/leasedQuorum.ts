/**
 * Leased quorum election: the live member with the smallest id leads while a majority grants it their votes. There are
 * never two leaders.
 *
 * A quorum of acceptors grants its votes for one lease. The leader counts the lease from before it sent its request, so
 * by its own clock it stops before any acceptor may vote for another node. The epoch increases with every leader, and
 * is the fencing token.
 */
import { inSeconds } from "../../../leadership/core/clockTerm.ts"
import { hearConfig } from "../../../leadership/core/otherConfigs.ts"
import { hearWhileBlank, learnEarlier, withAwaited } from "./blankVoter.ts"
import { doubtList, hearWhileInDoubt, isSameList, withDoubt } from "./changedList.ts"
import {
  deployNews,
  mayVoteElsewhere,
  saveWait,
  standBackIfUnlisted,
  voteAsBefore,
  votesAsBefore
} from "./earlierSettings.ts"
import { noCopies, tellCopy, withCopy, writeHolders } from "./holderRecord.ts"
import { predecessorLeftMillis, rivalOf, sameRuns, twoRuns, votes } from "./incarnations.ts"
import { allowsLeap, firstAllowing, hearOfLeap } from "./leapToMillis.ts"
import {
  acceptRelease,
  activeGrant,
  isBooting,
  isOf,
  reportGrant,
  reservedFor,
  startAcceptor
} from "./leaseAcceptor.ts"
import { nothing, persisted, query, request, type Step, vote, withLasting } from "./leaseBid.ts"
import { abandon, countCandidateVote, countRefusal, pollCandidate, pollFollower, tryToBid } from "./leaseCandidate.ts"
import {
  configOf,
  isYounger,
  type LeasedQuorumEvent,
  type LeasedQuorumState,
  type LeasedQuorumTiming,
  runTimingOf,
  seesQuorum,
  yieldsVote
} from "./leasedQuorumState.ts"
import { closeExpired, countHolderVote, pollHolder, renew, stopLeading, workStopped } from "./leaseHolder.ts"
import {
  epochIn,
  type LeaseAnswer,
  type LeaseMessage,
  type LeaseRelease,
  type LeaseRequest,
  withholdsVote
} from "./leaseMessages.ts"
import { isWilling, preferredTo, successor } from "./leasePreference.ts"
import { meetRival, noteProcess, toldRival } from "./leaseRival.ts"
import {
  awaitedClaim,
  clashes,
  forgetClaims,
  hearClaim,
  isOutranked,
  withClaim,
  withdrawClaim
} from "./otherLeaders.ts"
import { hearDeath, hearProof, isFromDead, skipWaitIfAlone } from "./provenDeath.ts"
import type { VotedUnder } from "./votedUnder.ts"

/** A node that just started, with the promise it had on disk (0 for none). */
export const startLeasedQuorum = (options: {
  readonly self: string
  readonly members: ReadonlyArray<string>
  readonly timing: LeasedQuorumTiming
  readonly promised: number
  readonly voted?: VotedUnder | undefined
  readonly nowMillis: number
  /** Name of this process, see `runName`. */
  readonly run: string
  /** This process's proof of death. */
  readonly proof?: string | undefined
  /** Whether the run with the proof in `voted` is proven dead. Default false. */
  readonly isLastVoterDead?: boolean
  /** The version of `members`. Default 0, the configured list. */
  readonly listVersion?: number
}): LeasedQuorumState => {
  const members = [...new Set([...options.members, options.self])].toSorted()
  const { listVersion = 0, voted } = options
  const holders = voted?.listVersion === listVersion && isSameList(voted.voters, members) ? voted.holders : undefined
  const state: LeasedQuorumState = {
    self: options.self,
    run: options.run,
    proof: options.proof,
    startedMillis: options.nowMillis,
    namedRival: undefined,
    members,
    listVersion,
    config: configOf(members, options.timing, options.listVersion),
    others: new Map(),
    clashing: [],
    claims: [],
    timing: options.timing,
    contacts: new Map(),
    acceptor: { ...startAcceptor(options, options.nowMillis, options.timing), holders },
    role: { _tag: "Follower" },
    peers: new Map(),
    awaited: [],
    heardWhileBlank: new Map(),
    hasVoted: false,
    earlier: options.voted,
    lastingMillis: 0,
    lastingAt: { epoch: 0, voters: new Map() },
    copies: noCopies,
    epochMin: 0,
    allowingLeap: firstAllowing(options.self, options.promised, options.voted),
    highestEpoch: options.promised,
    spentEpoch: 0,
    openSinceMillis: undefined,
    backOffUntilMillis: options.nowMillis,
    lateBids: 0,
    unwillingUntilMillis: options.nowMillis,
    unlisted: new Map(),
    standsAside: false,
    cannotSave: false
  }
  return doubtList(awaitingAll(skipWaitIfAlone(state, options.voted, options.isLastVoterDead ?? false)), options.voted)
}

const awaitingAll = (state: LeasedQuorumState): LeasedQuorumState =>
  state.acceptor.isUnsure
    ? withAwaited(
        state,
        state.members.filter((id) => id !== state.self)
      )
    : { ...state, awaited: [] }

/**
 * One event in, the next state and what to do out. Of a message from a non-member, only its claim counts. `epochMin` is
 * the `clockTerm` of this moment.
 */
export const stepLeasedQuorum = (state: LeasedQuorumState, event: LeasedQuorumEvent, epochMin = 0): Step => {
  const [current, lost] = closeExpired(epochMin === state.epochMin ? state : { ...state, epochMin }, event.nowMillis)
  const [next, effects] = react(current, event)
  if (effects.length === 0) return [next, lost]
  return [next, [...lost, ...effects.map((effect) => withClaim(next, effect, event.nowMillis))]]
}

const react = (state: LeasedQuorumState, event: LeasedQuorumEvent): Step => {
  switch (event._tag) {
    case "Poll":
      return poll(state, event.nowMillis, event.random)
    case "Beat":
      return beat(state, event.nowMillis)
    case "Received":
      return isFromDead(state, event.from, event.message)
        ? [state, nothing]
        : received(state, event.from, event.message, event.nowMillis)
    case "Died":
      return [hearDeath(state, event.proof, event.nowMillis), nothing]
    case "ConfigHeard":
      return event.from === state.self ? [state, nothing] : configHeard(state, event)
    case "Relisted":
      return event.listVersion > state.listVersion ? relist(state, event) : [state, nothing]
    case "StepDown":
      return stepDown(state, event.to, event.nowMillis)
    case "StandAside":
      return [{ ...state, standsAside: event.aside }, nothing]
    case "WorkStopped":
      return workStopped(state, event.nowMillis, event.epoch)
    case "Grants":
      return recordGrants(state, event)
    case "SaveFailed":
      return [
        {
          ...state,
          cannotSave: true,
          backOffUntilMillis: event.nowMillis + state.timing.heartbeatMillis
        },
        nothing
      ]
  }
}

/** To the voters, a `lastingMillis` of 0 would mean that no lease ever was, so the last number stays. */
const recordGrants = (state: LeasedQuorumState, event: Extract<LeasedQuorumEvent, { _tag: "Grants" }>): Step => {
  const { role } = state
  if (role._tag !== "Holder") return [state, nothing]
  const written = writeHolders(state, role.epoch, event.holders)
  const lastingMillis = event.lastingMillis || state.lastingMillis
  return written === state && lastingMillis === state.lastingMillis
    ? [state, nothing]
    : renew({ ...written, lastingMillis }, role, event.nowMillis)
}

const beat = (state: LeasedQuorumState, nowMillis: number): Step => {
  if (state.role._tag === "Holder") return renew(state, state.role, nowMillis)
  const [saving, saved] = saveWait(state, nowMillis)
  const [next, queries] = query(saving, nowMillis)
  return [next, [...saved, ...queries]]
}

/**
 * No election gets this far ahead of a member: such an epoch comes from a damaged disk or an invention. Whoever took it
 * over would soon have no higher one left to bid for.
 */
const epochLeapMax = 2 ** 32

const isOtherMember = ({ members, self }: LeasedQuorumState, id: string): boolean => id !== self && members.includes(id)

const received = (before: LeasedQuorumState, from: string, message: LeaseMessage, nowMillis: number): Step => {
  const isMember = isOtherMember(before, from)
  const asksForClaim = message._tag === "Request" && message.settings !== undefined && from !== before.self
  if (!isMember && !asksForClaim)
    return [message._tag === "Release" ? withdrawClaim(before, from, message) : before, nothing]
  if (inSeconds(epochIn(message)) - inSeconds(before.highestEpoch) > epochLeapMax)
    return [before, [{ _tag: "Ignored", from, epoch: epochIn(message) }]]
  // An answer has no hash, and its sender may not list this node, and so never send it a request.
  const told = message._tag === "Answer" ? message.settings : undefined
  const [heard, configNews] =
    told === undefined
      ? [before, nothing]
      : configHeard(before, { config: configOf(told.voters, told, told.listVersion), from, nowMillis })
  const [claimed, news] = meetClaim(heard, from, message, nowMillis)
  const taught =
    isMember && message._tag === "Answer"
      ? standBackIfUnlisted(learnEarlier(claimed, message), message, nowMillis)
      : claimed
  const informed = isMember ? hearWhileInDoubt(hearOfLeap(taught, from, message), from, message) : taught
  const agrees =
    message._tag === "Request"
      ? message.config === before.config
      : message._tag === "Answer" && message.verdict !== "config"
  const [state, queries] = isMember && agrees ? hearWhileBlank(informed, from, message, nowMillis) : [informed, nothing]
  const [next, effects] =
    !isMember && asksForClaim
      ? answerTo(state, from, message, { nowMillis, verdict: "config" })
      : hear(state, from, message, nowMillis)
  return [next, [...configNews, ...news, ...effects, ...queries]]
}

/**
 * Notes the claim in a message. Reports a leader with other settings once, and stops leading if that leader comes
 * first.
 */
const meetClaim = (before: LeasedQuorumState, from: string, message: LeaseMessage, nowMillis: number): Step => {
  if (message._tag === "Release") return [withdrawClaim(before, from, message), nothing]
  const state = hearClaim(before, from, message, nowMillis)
  if (state.claims === before.claims) return [state, nothing]
  const leadersIn = ({ claims }: LeasedQuorumState) =>
    claims.filter(({ established, untilMillis }) => established && nowMillis < untilMillis)
  const news = leadersIn(state)
    .filter(({ holder }) => !leadersIn(before).some((known) => known.holder === holder))
    .map(({ holder, settings }) => ({ _tag: "OtherLeader", leader: holder, settings }) as const)
  const [next, stop] =
    state.role._tag === "Holder" && isOutranked(state, nowMillis)
      ? stopLeading(state, state.role, { nowMillis, reason: "outranked", to: undefined })
      : [state, nothing]
  return [next, [...news, ...stop]]
}

/**
 * The vote that this node has lent stays lent, and its promise stands. No bid spans two lists. A holder leads on with
 * the lease that it has, and bids for a new term at its next beat.
 */
const relist = (
  state: LeasedQuorumState,
  { listVersion, members, nowMillis }: Extract<LeasedQuorumEvent, { readonly _tag: "Relisted" }>
): Step => {
  const ofMembers = <A>(all: ReadonlyMap<string, A>) => new Map([...all].filter(([id]) => members.includes(id)))
  const listed: LeasedQuorumState = {
    ...state,
    members: members.toSorted(),
    listVersion,
    config: configOf(members, state.timing, listVersion),
    others: new Map(),
    clashing: [],
    acceptor: { ...state.acceptor, holders: undefined },
    contacts: ofMembers(state.contacts),
    peers: ofMembers(state.peers)
  }
  const next = {
    ...withDoubt(awaitingAll(listed), undefined),
    claims: state.claims.filter(({ settings }) => clashes(listed, settings))
  }
  const { role } = state
  if (role._tag === "Follower") return [next, nothing]
  if (role._tag === "Candidate") return abandon(next, role.bid, nowMillis, nowMillis)
  const highestEpoch = Math.max(state.highestEpoch, role.epoch + 1)
  return [{ ...next, highestEpoch, role: { ...role, votes: new Map(), rebid: undefined } }, nothing]
}

const stepDown = (state: LeasedQuorumState, to: string | undefined, nowMillis: number): Step => {
  if (state.role._tag !== "Holder" || (to !== undefined && !isOtherMember(state, to))) return [state, nothing]
  return to === undefined
    ? stopLeading(state, state.role, { nowMillis, reason: "resigned", to: successor(state, nowMillis) })
    : stopLeading(state, state.role, { nowMillis, reason: "transferred", to })
}

const poll = (state: LeasedQuorumState, nowMillis: number, random: number): Step => {
  switch (state.role._tag) {
    case "Follower":
      return pollFollower(state, nowMillis)
    case "Candidate":
      return pollCandidate(state, state.role.bid, nowMillis, random)
    case "Holder":
      return pollHolder(state, state.role, nowMillis)
  }
}

/** Notes which process of the member speaks, and takes its message in if that process counts. */
const hear = (before: LeasedQuorumState, from: string, message: LeaseMessage, nowMillis: number): Step => {
  const { run } = message
  const timing = runTimingOf(before.timing)
  const known = before.contacts.get(from)
  const [state, process] = noteProcess(before, from, message, nowMillis)
  const grant = activeGrant(state.acceptor, nowMillis)
  // Who leads already goes on: the vote lent to it is lent to nobody else. A new bid counts its sender's own vote, which may be lent twice.
  const leadsOn =
    message._tag === "Request" && message.kind === "renew" && grant !== undefined && isOf(grant, from, run)
  const [next, effects] =
    process.run === run && (leadsOn || votes(process, nowMillis, timing))
      ? receive(state, from, message, nowMillis)
      : receiveUncounted(state, from, message, nowMillis)
  const pair = twoRuns(process, timing)
  return pair === undefined || sameRuns(pair, twoRuns(known?.process, timing))
    ? [next, effects]
    : [next, [...effects, { _tag: "Doubled", id: from, elder: pair[0], younger: pair[1] }]]
}

const receive = (state: LeasedQuorumState, from: string, message: LeaseMessage, nowMillis: number): Step => {
  switch (message._tag) {
    case "Request":
      return onRequest(state, from, message, { nowMillis, counts: true })
    case "Answer":
      return onAnswer(state, from, message, nowMillis)
    case "Release":
      return onRelease(state, from, message, nowMillis)
  }
}

/** From a process that does not count, or not yet: it gets answers but no vote, and its own vote is none. */
const receiveUncounted = (state: LeasedQuorumState, from: string, message: LeaseMessage, nowMillis: number): Step => {
  switch (message._tag) {
    case "Request":
      return onRequest(state, from, message, { nowMillis, counts: false })
    case "Answer":
      // What the member's own process knows is worth knowing. Of the other one, only a warning that this node runs twice.
      return state.contacts.get(from)?.process.run === message.run || message.rival !== undefined
        ? onAnswer(state, from, { ...message, verdict: null, seesQuorum: false }, nowMillis)
        : [state, nothing]
    case "Release": {
      const { grant } = state.acceptor
      return grant !== undefined && isOf(grant, from, message.run)
        ? onRelease(state, from, message, nowMillis)
        : [state, nothing]
    }
  }
}

/** Notes who disagrees, and says so once until that changes. */
const configHeard = (
  state: LeasedQuorumState,
  { config, from, nowMillis }: { readonly config: string; readonly from: string; readonly nowMillis: number }
): Step => {
  const heardConfigs = { own: state.config, voters: state.members, others: state.others }
  const [others, news] = hearConfig(heardConfigs, from, config, nowMillis)
  const next = others === state.others ? state : { ...state, others }
  return [config === state.config ? forgetClaims(next, from) : next, news === undefined ? nothing : [news]]
}

const onRequest = (
  before: LeasedQuorumState,
  from: string,
  message: LeaseRequest,
  { counts, nowMillis }: { readonly counts: boolean; readonly nowMillis: number }
): Step => {
  const [state, news] = configHeard(hearProof(before, from, message), { config: message.config, from, nowMillis })
  let next = state
  let verdict: LeaseAnswer["verdict"] = null
  const earlier = votesAsBefore(state, message.config, nowMillis) ? state.earlier : undefined
  if (message.config !== state.config && (earlier === undefined || message.kind === "query")) verdict = "config"
  else if (message.kind !== "query") {
    if (!counts) verdict = "held"
    // As after a restart: what this process would lend, another with its id may have lent already.
    else if (isYounger(state, nowMillis)) verdict = "booting"
    else if (earlier === undefined && waitsForOtherLeader(state, from, message, nowMillis)) verdict = "booting"
    else if (message.kind === "bid" && message.epoch <= state.spentEpoch) verdict = "stale"
    else if (earlier !== undefined) [next, verdict] = voteAsBefore(state, earlier, { from, message, nowMillis })
    else if (message.kind === "bid" && isDeferred(state, from, nowMillis)) verdict = "deferred"
    else [next, verdict] = vote(state, from, message, nowMillis)
  }
  // Each futile bid would cost the asker a term.
  else if (state.acceptor.promised === 0 && isBooting(state.acceptor, nowMillis)) verdict = "booting"
  else if (state.acceptor.listDoubt !== undefined) verdict = "booting"
  const [answering, sent] = answerTo(next, from, message, { nowMillis, verdict })
  // This node may be the only one that hears both sides, and may stop before its next round.
  const isNewVote = verdict === "granted" && message.kind === "bid"
  const warnings = (isNewVote ? next.clashing : []).map(
    (to) => ({ _tag: "Send", to, message: request(next, "query", 0, nowMillis) }) as const
  )
  return [answering, [...persisted(state, next), ...warnings, ...sent, ...news]]
}

/** A sitting leader keeps its votes, also for a rebid, unless the other leader comes first. Otherwise both would stop. */
const waitsForOtherLeader = (
  state: LeasedQuorumState,
  from: string,
  { kind, run }: LeaseRequest,
  nowMillis: number
): boolean => {
  if (awaitedClaim(state, nowMillis) === undefined) return false
  const grant = activeGrant(state.acceptor, nowMillis)
  const isSitting = kind === "renew" || (grant?.established === true && isOf(grant, from, run))
  return !isSitting || isOutranked(state, nowMillis)
}

/** Tells the asker the verdict, what this node knows, and whether another process has the asker's id. */
const answerTo = (
  state: LeasedQuorumState,
  from: string,
  asked: LeaseRequest,
  { nowMillis, verdict }: { readonly nowMillis: number; readonly verdict: LeaseAnswer["verdict"] }
): Step => {
  const { run } = asked
  const process = state.contacts.get(from)?.process
  const timing = runTimingOf(state.timing)
  const rival = rivalOf(process, run, timing)
  const rivalMillis = predecessorLeftMillis(process, run, nowMillis, timing)
  const yields = yieldsVote(state, nowMillis)
  const isAsBefore = votesAsBefore(state, asked.config, nowMillis)
  const waitsFor = isAsBefore ? undefined : awaitedClaim(state, nowMillis)?.holder
  const mayVote = !isAsBefore && !yields && waitsFor === undefined && !isBooting(state.acceptor, nowMillis)
  const hasWaited = verdict === "granted" || nowMillis >= state.acceptor.bootUntilMillis
  const { earlierLeaseMillis, isUnsure, lastingMillis, listDoubt, promised } = state.acceptor
  const answer: LeaseAnswer = {
    _tag: "Answer",
    kind: asked.kind,
    epoch: asked.epoch,
    sentAtMillis: asked.sentAtMillis,
    verdict,
    // Another blank voter would take a spent epoch for a promise.
    promised: isUnsure || mayVoteElsewhere(state, asked) ? 0 : Math.max(promised, state.spentEpoch),
    grant: reportGrant(state.acceptor, nowMillis),
    seesQuorum: mayVote && seesQuorum(state, nowMillis),
    willing: isWilling(state, state.self, nowMillis),
    run: state.run,
    asker: run,
    ...(rival === undefined ? {} : { rival }),
    ...(rivalMillis === undefined ? {} : { rivalMillis }),
    ...(waitsFor === undefined ? {} : { waitsFor }),
    ...(yields ? { yields } : {}),
    ...(state.heardWhileBlank.get(from) === asked.run && asked.kind === "query" && { wasBlank: true }),
    ...(allowsLeap(state) && { allowsLeap: true }),
    ...(listDoubt !== undefined && { doubtsList: true }),
    ...deployNews(state, from, nowMillis),
    ...(isAsBefore && hasWaited && { votesAsBefore: true }),
    ...(earlierLeaseMillis !== undefined && { earlierLeaseMillis }),
    ...(verdict === "granted" && lastingMillis !== undefined && { lastingMillis }),
    ...(verdict === "granted" && { holders: tellCopy(state.acceptor.holders, asked) })
  }
  return [state, [{ _tag: "Send", to: from, message: answer }]]
}

/** Just after leadership fell vacant, a preferred member is given the first move. */
const isDeferred = (state: LeasedQuorumState, from: string, nowMillis: number): boolean =>
  reservedFor(state.acceptor, nowMillis) !== from &&
  state.openSinceMillis !== undefined &&
  nowMillis - state.openSinceMillis < state.timing.deferMillis &&
  preferredTo(state, from, nowMillis).length > 0

const onAnswer = (state: LeasedQuorumState, from: string, answer: LeaseAnswer, nowMillis: number): Step => {
  // An answer to another process with this node's id lends us nothing.
  if (answer.asker !== state.run) return [state, nothing]
  const { leaseMillis } = state.timing
  const grant =
    answer.grant === null
      ? undefined
      : {
          ...answer.grant,
          expiresAtMillis: nowMillis + Math.min(answer.grant.remainingMillis, leaseMillis)
        }
  const updated: LeasedQuorumState = {
    ...state,
    highestEpoch: Math.max(state.highestEpoch, answer.promised),
    peers: new Map(state.peers).set(from, {
      answeredAtMillis: nowMillis,
      grant,
      seesQuorum: answer.seesQuorum,
      willing: answer.willing,
      withholds: withholdsVote(answer),
      votesAsBefore: answer.votesAsBefore === true,
      lastVote: answer.lastVote,
      waitsFor: answer.waitsFor,
      rival: toldRival(state, from, answer, nowMillis)
    })
  }
  const [next, effects] = countVerdict(updated, from, answer, nowMillis)
  if (answer.rival === undefined) return [next, effects]
  const [yielding, news] = meetRival(next, answer.rival, nowMillis, answer.rivalMillis !== undefined)
  return [yielding, [...effects, ...news]]
}

const countVerdict = (before: LeasedQuorumState, from: string, answer: LeaseAnswer, nowMillis: number): Step => {
  if (answer.verdict !== "granted") {
    return answer.kind === "bid" ? countRefusal(before, from, answer, nowMillis) : [before, nothing]
  }
  const state = withCopy(withLasting(before, from, answer), from, answer)
  switch (state.role._tag) {
    case "Follower":
      return [state, nothing]
    case "Candidate":
      return countCandidateVote(state, state.role.bid, { answer, from, nowMillis })
    case "Holder":
      return countHolderVote(state, state.role, { answer, from, nowMillis })
  }
}

const onRelease = (state: LeasedQuorumState, from: string, message: LeaseRelease, nowMillis: number): Step => {
  const acceptor = acceptRelease(state.acceptor, from, message, {
    nowMillis,
    reserveMillis: state.timing.reserveMillis
  })
  const peers = new Map(
    [...state.peers].map(([id, peer]) =>
      peer.grant?.holder === from && peer.grant.epoch <= message.epoch
        ? [id, { ...peer, grant: undefined }]
        : [id, peer]
    )
  )
  const next = { ...state, acceptor, peers }
  // Who is named leads because it was chosen, not because nobody else would: it no longer stands back.
  return message.reserveFor === state.self
    ? tryToBid({ ...next, unwillingUntilMillis: nowMillis }, nowMillis)
    : [next, nothing]
}
