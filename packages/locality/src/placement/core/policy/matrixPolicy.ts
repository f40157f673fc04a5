/**
 * The rules that all matrix policies share. Only the agent beside the leader decides. Evacuation comes first, then an
 * operator's pin, then the policy. The guards decide when a wanted transfer may start.
 */
import {
  evacuationCooldownMillis,
  type GuardLimits,
  type GuardState,
  isBackedOff,
  recordWish,
  seeLeadership,
  whyWait
} from "../transfer/transferGuards.ts"
import { assignedVoter, detourMillis } from "./assignedLeader.ts"
import { cheapest, scoreNow } from "./cheapest.ts"
import { remoteAcks } from "./quorumCost.ts"
import { boundedMillis, type QuorumReason, type QuorumVerdict, stay, type TransferWish } from "./QuorumVerdict.ts"
import type { Ineligibility, QuorumView, QuorumVoter } from "./QuorumView.ts"

/** How a policy over a matrix decides. */
export interface MatrixPolicyLimits extends GuardLimits {
  /** Least gain, in ms per operation, */
  readonly gainMillis: number
  /** and as a share of the present score. */
  readonly gainRatio: number
  /** Share of operations that need a quorum round, 0 to 1. */
  readonly rho: number
  /** Decide on estimated links too. */
  readonly allowEstimated: boolean
  /** Let an engine that cannot name a target choose the next leader, when that gains on average. */
  readonly allowUntargeted: boolean
  /** Move nothing while any voter is away. */
  readonly strictAllReachable: boolean
  /** Replica ids, the most preferred first; for `staticPreference`. */
  readonly preference: ReadonlyArray<string>
  /** A nearest voter that is farther (strictly) is too far; for `nearestPeer`. Default 100 ms. */
  readonly rttThresholdMillis?: number
}

/** A wish, or why there is none. */
export type Finding<Reason = QuorumReason> =
  | ({ readonly _tag: "Wish" } & TransferWish)
  | { readonly _tag: "None"; readonly reason: Reason }

/** Who may lead, by index into the voters of a view. */
export interface Candidates {
  readonly current: number
  /** Without the leader. */
  readonly others: ReadonlyArray<number>
  /** The target that the last evaluation wanted. */
  readonly wanted: string | undefined
}

/** What a policy would choose, whether or not it is worth it. */
export interface Weighing {
  /** The leader itself where no other voter is better. */
  readonly best: string
  readonly gainMillis: number
  /** The least gain that is worth a transfer; undefined where the policy does not go by gain. */
  readonly neededMillis: number | undefined
}

/** Compares the leader with the others; undefined when nobody may lead. */
export type Weigh = (view: QuorumView, candidates: Candidates, limits: MatrixPolicyLimits) => Weighing | undefined

/** Finds the transfer that is worth making, whatever the time. */
export type Assessment<Reason = QuorumReason> = (
  view: QuorumView,
  candidates: Candidates,
  limits: MatrixPolicyLimits
) => Finding<Reason>

/** Decides about one group: the same state and view always give the same verdict. */
export type MatrixPolicy<Reason = QuorumReason> = (
  state: GuardState,
  view: QuorumView,
  limits: MatrixPolicyLimits
) => readonly [GuardState, QuorumVerdict<Reason>]

/** A policy that carries out an assessment. */
export const matrixPolicy =
  <Reason = QuorumReason>(assess: Assessment<Reason | QuorumReason>): MatrixPolicy<Reason | QuorumReason> =>
  (state, view, limits) => {
    const { leader, nowMillis } = view
    if (leader === undefined || view.electing) return [state, stay({ _tag: "electing" })]
    const seen = seeLeadership(state, leader, view.term, nowMillis)
    const wishless = (verdict: QuorumVerdict<Reason | QuorumReason>) =>
      [recordWish(seen, undefined, nowMillis), verdict] as const
    const refusal = whyNotHere(view, leader)
    if (refusal !== undefined) return wishless(stay(refusal))
    const candidates = candidatesOf(seen, view)
    if (view.draining) return wishless(evacuate(seen, view, candidates, limits))
    const unsafe = whyUnsafe(view, candidates, limits)
    if (unsafe !== undefined) return wishless(stay(unsafe))

    const pinned = applyPin(view, candidates, limits)
    const finding = pinned ?? assess(view, candidates, limits)
    if (finding._tag === "None") return wishless(stay(finding.reason))
    const { gainMillis, target } = finding
    const wishing = recordWish(seen, target, nowMillis)
    const budget = {
      ...limits,
      attemptsPerDay: view.targeted ? limits.attemptsPerDay : Math.min(limits.attemptsPerDay, untargetedAttemptsPerDay),
      settleMillis: pinned === undefined ? limits.settleMillis : Math.max(limits.settleMillis, unpinMillis)
    }
    const wait = whyWait(wishing, { target, gainMillis }, budget, view)
    return [wishing, wait === undefined ? transfer(view, finding, false) : stay(wait)]
  }

/**
 * An engine that chooses the next leader itself may choose a worse one, so its attempts are limited whatever the
 * options say.
 */
const untargetedAttemptsPerDay = 3

/**
 * A handover by hand ends a pin, but the new leader's agent hears that a moment later. It must not hand back in
 * between.
 */
const unpinMillis = 10_000

/**
 * Leadership stays with the pinned voter, or returns to it. Undefined without a pin, or while that voter may not lead:
 * the policy decides then.
 */
const applyPin = (
  view: QuorumView,
  { current, others }: Candidates,
  { rho }: MatrixPolicyLimits
): Finding | undefined => {
  if (view.assigned?.isKept !== true) return undefined
  const { id } = view.assigned
  if (id === view.self) return { _tag: "None", reason: { _tag: "preferred", assigned: true } }
  const voter = assignedVoter(view, others)
  if (voter === undefined) return undefined
  const gainMillis = boundedMillis(scoreNow(view, current, rho) - scoreNow(view, voter, rho))
  return { _tag: "Wish", target: id, gainMillis, isAssigned: true }
}

const transfer = (
  { targeted }: QuorumView,
  { gainMillis, isAssigned, target }: TransferWish,
  evacuation: boolean
): QuorumVerdict => ({
  _tag: "Transfer",
  target,
  gainMillis,
  evacuation,
  ...(isAssigned === true ? { isAssigned } : {}),
  ...(targeted ? {} : { untargeted: true })
})

const whyNotHere = (view: QuorumView, leader: string): QuorumReason | undefined => {
  if (leader !== view.self) return { _tag: "notLeader", leader }
  if (view.paused) return { _tag: "paused" }
  return view.voters.length <= 1 ? { _tag: "singleVoter" } : undefined
}

/** Why a voter may not be given leadership now. */
export type Obstacle = Ineligibility | "away" | "failedLately"

/** Why the voter may not be given leadership; undefined when it may. */
export const obstacleTo = (
  state: GuardState,
  nowMillis: number,
  { alive, id, ineligible }: QuorumVoter
): Obstacle | undefined => {
  if (!alive) return "away"
  return ineligible ?? (isBackedOff(state, id, nowMillis) ? "failedLately" : undefined)
}

/** The voters that may lead. */
export const candidatesOf = (state: GuardState, { nowMillis, self, voters }: QuorumView): Candidates => {
  const others: Array<number> = []
  let current = -1
  for (const [index, voter] of voters.entries()) {
    if (voter.id === self) current = index
    else if (obstacleTo(state, nowMillis, voter) === undefined) others.push(index)
  }
  return { current, others, wanted: state.wish?.target }
}

/** Hands over to where the group belongs, else to the best voter there is, whatever it costs. */
const evacuate = (
  state: GuardState,
  view: QuorumView,
  { current, others }: Candidates,
  limits: MatrixPolicyLimits
): QuorumVerdict => {
  const { rho } = limits
  const assigned = assignedVoter(view, others)
  const isNear =
    assigned !== undefined &&
    detourMillis(view, { voter: assigned, among: others, rho }) <= (view.assigned?.maxDetourMillis ?? 0)
  const best = cheapest(view, isNear ? [assigned] : others, rho)
  if (best === undefined) return stay({ _tag: "noTarget", detail: nobodyElse })
  if (!view.targeted && !limits.allowUntargeted) return stay({ _tag: "noTarget", detail: noChoice })
  const remainingMillis = evacuationCooldownMillis(state, limits, view.nowMillis)
  if (remainingMillis > 0) return stay({ _tag: "draining", remainingMillis })
  const gainMillis = boundedMillis(scoreNow(view, current, rho) - best.score)
  return transfer(view, { target: best.id, gainMillis }, true)
}

/** Why nothing may move for its own sake; undefined when it may. */
const whyUnsafe = (
  { voters }: QuorumView,
  { current, others }: Candidates,
  { strictAllReachable }: MatrixPolicyLimits
): QuorumReason | undefined => {
  const away = voters.filter(({ alive }) => !alive).map(({ detail = "does not answer", id }) => ({ id, detail }))
  if (strictAllReachable && away.length > 0) return { _tag: "voterUnreachable", voters: away }
  const alive = voters.length - away.length
  // A quorum and one to spare; two voters have no spare at the best of times.
  const needed = Math.min(voters.length, remoteAcks(voters.length) + 2)
  if (alive < needed) return { _tag: "noSpare", alive, needed }
  if (current === -1)
    return { _tag: "noTarget", detail: "the leader is not a voter, so a reconfiguration is in progress" }
  return others.length === 0 ? { _tag: "noTarget", detail: nobodyElse } : undefined
}

/** What keeps an engine that chooses for itself from being moved. */
export const noChoice = "this engine cannot transfer leadership to a chosen node"

const nobodyElse = "every other voter is unreachable, draining, excluded or failed recently"
