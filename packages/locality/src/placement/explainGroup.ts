/** Explains a group's newest decision with its numbers and one sentence. */
import { Match } from "effect"

import type { PolicyName } from "../LocalityOptions.ts"
import type { GroupAccount } from "./core/policy/groupAccount.ts"
import type { LinkEnds } from "./core/policy/QuorumVerdict.ts"
import type { GroupExplanation, VoterExplanation } from "./GroupExplanation.ts"
import type { PlacementDecision, HandOverOutcome, LocalityAction, StayReason } from "./PlacementDecision.ts"

export interface Explainable {
  readonly decision: PlacementDecision
  readonly policy: PolicyName
  /** Undefined where this node does not lead, or its policy needs no matrix. */
  readonly account: GroupAccount | undefined
  readonly decidedAgoMillis: number
  /** Share of the operations that need a quorum. */
  readonly rho: number
}

export const explainGroup = ({ account, decidedAgoMillis, decision, policy, rho }: Explainable): GroupExplanation => {
  const { group, leader, mode, self, term } = decision
  const action = sooner(decision.action, decidedAgoMillis)
  const weighing = account?.weighing
  const gainMillis = known(weighing?.gainMillis)
  return {
    group,
    self,
    leader,
    term,
    policy,
    mode,
    summary: summarize(action, {
      leader,
      best: weighing?.best === leader ? undefined : weighing?.best,
      gainMillis,
      isEnough: account?.isWorthIt === true,
      unit: rho === 1 ? "write" : "operation"
    }),
    action,
    decidedAgoMillis: Math.round(decidedAgoMillis),
    best: weighing?.best,
    gainMillis,
    neededMillis: known(weighing?.neededMillis),
    voters: votersOf(decision, account)
  }
}

/** Verdicts use 1e9 for an unbounded score; explanations leave it out. */
const known = (millis: number | undefined): number | undefined =>
  millis === undefined || !(Math.abs(millis) < 1e9) ? undefined : millis

const votersOf = ({ row }: PlacementDecision, account: GroupAccount | undefined): ReadonlyArray<VoterExplanation> =>
  (
    account?.voters.map(
      ({ clientMillis, commitMillis, id, obstacle, penaltyMillis, scoreMillis }): VoterExplanation => ({
        id,
        rttMillis: row[id],
        clientMillis: known(clientMillis),
        commitMillis: known(commitMillis),
        penaltyMillis: known(penaltyMillis),
        scoreMillis: known(scoreMillis),
        obstacle
      })
    ) ?? Object.entries(row).map(([id, rttMillis]): VoterExplanation => ({ id, rttMillis }))
  ).toSorted((a, b) => (a.id < b.id ? -1 : 1))

/** The action with what is left of its wait. */
const sooner = (action: LocalityAction, elapsedMillis: number): LocalityAction => {
  if (action._tag !== "Stay" || !("remainingMillis" in action.reason)) return action
  const { remainingMillis } = action.reason
  if (remainingMillis === undefined) return action
  return {
    ...action,
    reason: { ...action.reason, remainingMillis: Math.max(0, remainingMillis - elapsedMillis) }
  }
}

interface Prospect {
  readonly leader: string | undefined
  /** Undefined when it is the leader. */
  readonly best: string | undefined
  readonly gainMillis: number | undefined
  readonly isEnough: boolean
  readonly unit: "write" | "operation"
}

const summarize = (action: LocalityAction, prospect: Prospect): string => {
  // A transfer for another reason than speed may make writes slower.
  const gains = (millis: number, ending = "") =>
    millis < 0
      ? `cost${ending} ${shown(-millis)} ms more per ${prospect.unit}`
      : `gain${ending} ${shown(millis)} ms per ${prospect.unit}`
  if (action._tag === "Transfer") {
    const { gainMillis, outcome, target, untargeted } = action
    if (untargeted === true && outcome._tag === "movedElsewhere") {
      return `stepped down in favour of ${target}: the engine chose ${outcome.leader}`
    }
    return outcome._tag === "moved"
      ? `moved to ${target}, which ${gains(gainMillis, "s")}`
      : `tried to move to ${target}, which would ${gains(gainMillis)}: ${endOf(outcome)}`
  }
  const { reason } = action
  const wish =
    "target" in reason && reason.target !== undefined
      ? { target: reason.target, gainMillis: reason.gainMillis }
      : prospect.isEnough && reason._tag !== "preferred"
        ? { target: prospect.best, gainMillis: prospect.gainMillis }
        : undefined
  if (wish?.target === undefined || wish.gainMillis === undefined)
    return `${prospect.leader === undefined ? "no leader" : `stays at ${prospect.leader}`}: ${causeOf(reason)}`
  // The prospect is from newer measurements than the decision, and has overtaken its reason.
  const isOvertaken = reason._tag === "gainTooSmall"
  return `would ${gains(wish.gainMillis)} at ${wish.target}; ${isOvertaken ? "waiting for the next evaluation" : `blocked: ${causeOf(reason)}`}`
}

const endOf = Match.typeTags<HandOverOutcome, string>()({
  moved: () => "it leads",
  movedElsewhere: ({ leader }) => `${leader} leads instead`,
  unchanged: () => "the old leader kept it",
  unknown: () => "no new leader was seen",
  failed: ({ detail }) => detail
})

const causeOf = Match.typeTags<StayReason, string>()({
  notLeader: ({ leader }) => `the agent beside ${leader ?? "the next leader"} decides`,
  electing: () => "an election or a leadership transfer is in progress",
  settling: ({ remainingMillis }) =>
    remainingMillis === undefined ? "leadership has just changed" : `settling${left(remainingMillis)}`,
  singleVoter: () => "there is no other voter",
  voterUnreachable: ({ voters }) => `no answer from ${voters.map(({ id }) => id).join(", ")}`,
  withinThreshold: ({ nearest, nearestMillis, thresholdMillis }) =>
    `${nearest} is ${shown(nearestMillis)} ms away, within the limit of ${shown(thresholdMillis)} ms`,
  cooldown: ({ remainingMillis }) => `cooldown${left(remainingMillis)}`,
  paused: () => "paused, until an operator resumes it",
  noSpare: ({ alive, needed }) => `no voter to spare: ${alive} are reachable; a move needs ${needed}`,
  noTarget: ({ detail }) => detail,
  insufficientData: ({ detail, links, remainingMillis }) =>
    detail ??
    (remainingMillis === undefined
      ? `not measured: ${listed(links)}`
      : `waiting for first measurements: ${links.map(({ from, to }) => `${from}-${to}`).join(", ")}, up to ${inWords(remainingMillis)}`),
  staleData: ({ links }) => `measurements are too old: ${listed(links)}`,
  gainTooSmall: ({ best, gainMillis, neededMillis }) =>
    gainMillis > 0
      ? `${best} would save ${shown(gainMillis)} ms; a move needs at least ${shown(neededMillis)} ms`
      : "no other voter is better",
  preferred: ({ assigned }) =>
    assigned === true ? "the leader is assigned to that node" : "it is the most preferred voter that may lead",
  notPersistent: ({ evaluations, remainingMillis }) =>
    `not better for long enough, only in ${evaluations} evaluations so far${left(remainingMillis)}`,
  frozen: ({ cause, remainingMillis }) =>
    `frozen, ${cause === "budget" ? "moved too often" : "the last transfer cost more than it could win back"}${left(remainingMillis)}`,
  draining: ({ remainingMillis }) => `draining, after the last attempt${left(remainingMillis)}`,
  advised: () => "the mode is advise",
  engineError: ({ detail, operation }) => `${operation} failed: ${detail}`
})

/** Lists links, with advice for those that no agent can measure. */
const listed = (links: ReadonlyArray<LinkEnds>): string =>
  links
    .map(({ from, noAgent, to }) =>
      noAgent === true ? `${from}-${to} (needs an agent beside ${from} or ${to})` : `${from}-${to}`
    )
    .join(", ")

const left = (millis: number | undefined): string => (millis === undefined ? "" : `, ${inWords(millis)} left`)

const inWords = (millis: number): string => {
  const seconds = Math.ceil(millis / 1000)
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.ceil(seconds / 60)
  return minutes < 120 ? `${minutes} min` : `${Math.ceil(minutes / 60)} h`
}

/** Whole ms; one decimal below 10. */
const shown = (millis: number): string =>
  String(Math.abs(millis) < 10 ? Math.round(millis * 10) / 10 : Math.round(millis))
