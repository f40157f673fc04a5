/**
 * Carries out transfers: evacuations first, then the largest gain. They run one at a time, except in a drain of many
 * groups.
 *
 * The order of steps matters. The group is read again, the target's process must answer, the target must be fit to
 * lead, and the policy must still want the transfer. Then the attempt is recorded and published, and only then is the
 * engine called. So neither the next pass nor the next leader's agent repeats a call that failed or hung.
 */
import type { HandOverOutcome, StayReason } from "../../PlacementDecision.ts"
import { groupView } from "../groupView.ts"
import { type List, listOf } from "../persistent.ts"
import {
  andThen,
  groupOf,
  type GroupState,
  nothing,
  type Pass,
  type PlacementEvent,
  type PlacementState,
  type PlacementStep,
  type Wish,
  withGroup
} from "../placementState.ts"
import { policies, policyLimits } from "../policy/policies.ts"
import { boundedMillis, type QuorumVerdict } from "../policy/QuorumVerdict.ts"
import { hear, isNews, publish } from "../reports.ts"
import { conclude, staying } from "../schedule/evaluations.ts"
import { pauseMillisMin } from "../schedule/nextEvaluation.ts"
import { addAttempt, agentCooldownMillis } from "./attempts.ts"
import { whyNoLonger } from "./ownership.ts"
import { type GuardState, recordAttempt, recordEnd } from "./transferGuards.ts"

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

/** A transfer mostly waits for its election, so a drain runs one for every so many groups at the same time. */
const groupsPerEvacuation = 100

/** Whether the next wanted transfer may begin beside those that are in progress. */
export const mayBeginNext = ({ groups, limits, stance }: PlacementState, { handOvers, wishes }: Pass): boolean =>
  stance === "draining" && wishes?.first.verdict.evacuation === true
    ? handOvers.size < Math.min(limits.groupsAtOnce, Math.max(1, groups.size / groupsPerEvacuation))
    : handOvers.size === 0

/** Takes the most urgent wanted transfer, and either has it confirmed or records why it must wait. */
export const carryOutNext = (state: PlacementState, pass: Pass, nowMillis: number): PlacementStep => {
  const ranked = pass.isRanked === true ? pass.wishes : rank(pass.wishes)
  if (ranked === undefined) return [state, nothing]
  const { first: wish, rest: wishes } = ranked
  const taken = { ...state, pass: { ...pass, wishes, isRanked: true } }
  const verdict = judgeAgain(state, pass, wish, nowMillis)
  if (verdict._tag === "Stay") return conclude(taken, wish, verdict, nowMillis)
  return confirm(taken, { ...wish, verdict })
}

/** Records how far the group's transfer has come; undefined once it has ended. */
const withHandOver = (
  state: PlacementState,
  group: string,
  handOver: ReturnType<Pass["handOvers"]["get"]>
): PlacementState => {
  if (state.pass === undefined) return state
  const handOvers = new Map(state.pass.handOvers)
  if (handOver === undefined) handOvers.delete(group)
  else handOvers.set(group, handOver)
  return { ...state, pass: { ...state.pass, handOvers } }
}

const confirm = (state: PlacementState, wish: Wish): PlacementStep => [
  withHandOver(state, wish.group, wish),
  [{ _tag: "Confirm", group: wish.group, target: wish.verdict.target, isEvacuation: wish.verdict.evacuation }]
]

/** The most urgent first, and among equals the oldest. */
const rank = (newestFirst: List<Wish>): List<Wish> => {
  const wishes: Array<Wish> = []
  for (let next = newestFirst; next !== undefined; next = next.rest) wishes.push(next.first)
  return listOf(wishes.toReversed().toSorted((a, b) => urgency(b) - urgency(a)))
}

const urgency = ({ verdict: { evacuation, gainMillis } }: Wish): number =>
  evacuation ? Number.POSITIVE_INFINITY : gainMillis

/** Asks the policy again. Transfers queue up, and meanwhile operators may pause, undrain or pin, and nodes may fail. */
const judgeAgain = (
  state: PlacementState,
  pass: Pass,
  { group, reachability = new Map(), reading }: Wish,
  nowMillis: number
): QuorumVerdict<StayReason> => {
  const [, verdict] = policies[state.limits.policy].decide(
    groupOf(state, group).guards,
    groupView(state, reading, reachability, nowMillis),
    policyLimits(state.limits, reading.abilities)
  )
  const reason = verdict._tag === "Stay" ? undefined : whyNotNow(state, pass, verdict, nowMillis)
  return reason === undefined ? verdict : { _tag: "Stay", reason }
}

/** Why a transfer that the policy wants is not made now; undefined when it is. */
const whyNotNow = (
  state: PlacementState,
  { isEarly }: Pass,
  { evacuation, gainMillis, target }: Wish["verdict"],
  nowMillis: number
): StayReason | undefined => {
  const { beat, limits } = state
  if (limits.mode === "advise") return { _tag: "advised", target, gainMillis }
  if (limits.policy === "nearestPeer") {
    // This policy waits only for its interval.
    const remainingMillis = beat.atMillis - nowMillis
    return isEarly ? { _tag: "settling", target, gainMillis, remainingMillis } : undefined
  }
  // Other groups of this pass may have spent what this agent may do in a minute.
  const remainingMillis = evacuation ? 0 : agentCooldownMillis(state, nowMillis)
  return remainingMillis > 0 ? { _tag: "cooldown", target, gainMillis, remainingMillis } : undefined
}

/**
 * Calls the engine, unless leadership changed since it was judged, the target's process does not answer, or the
 * transfer is no longer wanted.
 */
export const confirmed = (before: PlacementState, event: Happened<"Confirmed">): PlacementStep => {
  const { draining = before.drainingReplicas, group, heard = before.heard, nowMillis, probeError, status } = event
  const informed = isNews(before, heard) ? hear(before, heard, nowMillis) : before
  const state = { ...informed, drainingReplicas: draining }
  const { pass } = state
  const wish = pass?.handOvers.get(group)
  if (pass === undefined || wish === undefined || wish.calledMillis !== undefined) return [state, nothing]
  const { target } = wish.verdict
  const changed = whyNoLonger(wish.reading.status, status)
  if (changed !== undefined) return giveUp(state, wish, changed, nowMillis)
  if (probeError !== undefined) {
    const reason = { _tag: "voterUnreachable", voters: [{ id: target, detail: probeError }] } as const
    return giveUp(state, wish, reason, nowMillis)
  }
  const { reachability = wish.reachability ?? new Map() } = event
  // A voter stays ruled out for this transfer, so that each is tried only once.
  const unfit = new Map([...(wish.unfit ?? []), ...(event.unfit ?? [])])
  const renewed = { ...wish, reading: { ...wish.reading, status }, reachability, unfit }
  const inspected = withGroup(withHandOver(state, group, renewed), group, { passedOver: undefined })
  return callIfWanted(inspected, pass, renewed, nowMillis)
}

const callIfWanted = (state: PlacementState, pass: Pass, wish: Wish, nowMillis: number): PlacementStep => {
  const verdict = judgeAgain(state, pass, wish, nowMillis)
  const fault = whySuccessorIsUnfit(wish)
  const isRedirected = verdict._tag === "Transfer" && verdict.target !== wish.verdict.target
  if (fault !== undefined) {
    if (isRedirected && wish.unfit?.has(verdict.target) !== true) return confirm(state, { ...wish, verdict })
    const [concluded, effects] = giveUp(state, wish, { _tag: "noTarget", detail: fault.detail }, nowMillis)
    return [withGroup(concluded, wish.group, passOver(state, wish, verdict, nowMillis)), effects]
  }
  if (verdict._tag === "Stay") return giveUp(state, wish, verdict.reason, nowMillis)
  // The policy now prefers another target, which has not been probed. A later evaluation decides again.
  if (isRedirected) return giveUp(state, wish, { _tag: "settling" }, nowMillis)
  return call(state, { ...wish, verdict }, nowMillis)
}

/** How long a voter is left out, beyond the time that another target needs to persist. */
const passOverMillis = 60_000

/**
 * Why the successor is unfit to lead. An engine that chooses the successor itself may pick any voter that responds, and
 * only a drain may take that risk.
 */
const whySuccessorIsUnfit = ({ reachability, unfit, verdict: { evacuation, target, untargeted } }: Wish) =>
  [...(unfit ?? [])].find(
    ([id]) => id === target || (untargeted === true && !evacuation && reachability?.get(id)?.reachable === true)
  )?.[1]

/**
 * What to remember about a group whose next leader an inspection has ruled out. `instead` is the policy's verdict
 * without the unfit voters.
 */
const passOver = (
  state: PlacementState,
  wish: Wish,
  instead: QuorumVerdict<StayReason>,
  nowMillis: number
): Partial<GroupState> => {
  const { persistenceMillis, persistenceRounds } = state.limits
  const evaluateAgainMillis = Math.min(groupOf(state, wish.group).evaluateAgainMillis, nowMillis + pauseMillisMin)
  if (wish.verdict.evacuation) return { evaluateAgainMillis }
  const untilMillis = nowMillis + Math.max(persistenceMillis, persistenceRounds * pauseMillisMin) + passOverMillis
  const passedOver = { voters: wish.unfit ?? new Map(), untilMillis }
  const hasAlternative = instead._tag === "Stay" && ("target" in instead.reason || "links" in instead.reason)
  if (hasAlternative) return { evaluateAgainMillis, passedOver }
  // A lagging voter may have caught up by the next pass.
  return whySuccessorIsUnfit(wish)?.obstacle === "excluded" ? { passedOver } : {}
}

const call = (state: PlacementState, wish: Wish, nowMillis: number): PlacementStep => {
  const { group, reading, verdict } = wish
  const { evacuation, gainMillis, target, untargeted = false } = verdict
  const { self: from, term } = reading.status
  const attempt = { group, from, to: target, term, voluntary: !evacuation, atMillis: nowMillis }
  const called = withHandOver(state, group, { ...wish, calledMillis: nowMillis })
  const noted: PlacementState = {
    ...withGuards(called, group, (guards) => recordAttempt(guards, attempt, nowMillis)),
    ownAttempts: addAttempt(state.ownAttempts, attempt)
  }
  return andThen(publish(noted), (told) => [
    told,
    [{ _tag: "Transfer", group, from, target, term, gainMillis, untargeted }]
  ])
}

/** Gives up the transfer without an attempt, because the group could not be read again. */
export const notConfirmed = (
  state: PlacementState,
  { group, nowMillis, reason }: Happened<"NotConfirmed">
): PlacementStep => {
  const wish = state.pass?.handOvers.get(group)
  return wish === undefined ? [state, nothing] : giveUp(state, wish, reason, nowMillis)
}

const giveUp = (state: PlacementState, wish: Wish, reason: StayReason, nowMillis: number): PlacementStep =>
  conclude(withHandOver(state, wish.group, undefined), wish, staying(reason), nowMillis)

/**
 * Records how the attempt ended. If it was not worth its cost, the other agents are told, because one of them makes the
 * next decision.
 */
export const transferred = (
  state: PlacementState,
  { group, nowMillis, outcome }: Happened<"Transferred">
): PlacementStep => {
  const wish = state.pass?.handOvers.get(group)
  if (wish?.calledMillis === undefined) return [state, nothing]
  const { gainMillis, target, untargeted = false } = wish.verdict
  const tookMillis = nowMillis - wish.calledMillis
  const payback = paybackOf(state, wish, tookMillis)
  const ended = withGuards(withHandOver(state, group, undefined), group, (guards) =>
    recordEnd(
      guards,
      {
        target: untargeted ? undefined : target,
        moved: outcome._tag === "moved" || (untargeted && outcome._tag === "movedElsewhere"),
        freezeMillis: state.limits.failureFreezeMillis
      },
      nowMillis
    )
  )
  const told: PlacementStep =
    payback !== undefined && payback > state.limits.paybackMillis
      ? publish(noteCostly(ended, group, nowMillis))
      : [ended, nothing]
  return andThen(told, (noted) =>
    conclude(
      withLeader(noted, group, target, outcome),
      wish,
      {
        _tag: "Transfer",
        target,
        gainMillis,
        outcome,
        tookMillis,
        ...(untargeted ? { untargeted } : {}),
        ...(payback === undefined ? {} : { paybackMillis: boundedMillis(payback) })
      },
      nowMillis
    )
  )
}

/**
 * Uses the transfer's duration as an upper bound of the gap in writes. Undefined when leadership moved for another
 * reason than speed.
 */
const paybackOf = (
  { limits }: PlacementState,
  { verdict: { evacuation, gainMillis, isAssigned } }: Wish,
  tookMillis: number
): number | undefined =>
  limits.policy === "quorumLatency" && !evacuation && isAssigned !== true
    ? paybackMillis(tookMillis, gainMillis)
    : undefined

const noteCostly = (state: PlacementState, group: string, nowMillis: number): PlacementState => {
  const index = state.ownAttempts.findLastIndex((attempt) => attempt.group === group)
  const last = state.ownAttempts[index]
  if (last === undefined) return state
  const attempt = { ...last, costly: true }
  const ownAttempts = state.ownAttempts.with(index, attempt)
  return withGuards({ ...state, ownAttempts }, group, (guards) => recordAttempt(guards, attempt, nowMillis))
}

/**
 * How long a transfer takes to save as much time as it cost, in ms; infinite if it gains nothing. An operation that
 * arrives during the gap in writes waits for half of it on average. So the cost grows with the square of the gap, and
 * the rate of operations cancels out.
 */
export const paybackMillis = (gapMillis: number, gainMillis: number): number =>
  gainMillis > 0 ? gapMillis ** 2 / (2 * gainMillis) : Number.POSITIVE_INFINITY

/** Records the new leader at once, so that no answer names the old one until the next evaluation. */
const withLeader = (state: PlacementState, group: string, target: string, outcome: HandOverOutcome): PlacementState => {
  const { reading } = groupOf(state, group)
  if (reading === undefined || (outcome._tag !== "moved" && outcome._tag !== "movedElsewhere")) return state
  const leader = outcome._tag === "moved" ? target : outcome.leader
  const status = { ...reading.status, leader, term: outcome.term }
  return withGroup(state, group, { reading: { ...reading, status } })
}

const withGuards = (state: PlacementState, group: string, change: (guards: GuardState) => GuardState): PlacementState =>
  withGroup(state, group, { guards: change(groupOf(state, group).guards) })
