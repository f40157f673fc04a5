/** One evaluation of a group: read the engine, request what else the decision needs, then run the policy. */
import { isStarting } from "../../../latency/core/probeSchedule.ts"
import type { PlacementDecision, LocalityAction, StayReason } from "../../PlacementDecision.ts"
import { type GroupStatus, leadsHere, type Reading } from "../engineReading.ts"
import { groupView, newestRow } from "../groupView.ts"
import {
  dueBy,
  groupOf,
  nothing,
  type Evaluation,
  type Pass,
  type PlacementEvent,
  type PlacementState,
  type Observation,
  type PlacementStep,
  withGroup
} from "../placementState.ts"
import { policies, policyLimits } from "../policy/policies.ts"
import { boundedMillis } from "../policy/QuorumVerdict.ts"
import type { QuorumView } from "../policy/QuorumView.ts"
import { reportedScore } from "../policy/reportedScore.ts"
import { linkQuestions, nameLacking } from "./measuring.ts"
import { nextEvaluationMillis } from "./nextEvaluation.ts"
import { ask, engineRttsKey, type Question, reachabilityKey } from "./pendingRequests.ts"

/** Reads the next group. */
export const startEvaluation = (state: PlacementState, pass: Pass): PlacementStep => {
  if (pass.waiting === undefined) return [state, nothing]
  const { first: group, rest: waiting } = pass.waiting
  const evaluation: Evaluation = { reachability: new Map(), awaiting: new Set([readingKey]) }
  const started = withGroup(state, group, { evaluateAgainMillis: Number.POSITIVE_INFINITY })
  return [
    { ...started, pass: { ...pass, waiting, evaluations: new Map(pass.evaluations).set(group, evaluation) } },
    [{ _tag: "Read", group }]
  ]
}

const readingKey = "reading"

/** Takes in what the engine says of the group, and asks for the rest that a decision needs. */
export const read = (state: PlacementState, reading: Reading, nowMillis: number): PlacementStep => {
  const { group } = reading.status
  const known = withGroup(state, group, { reading })
  const evaluation = known.pass?.evaluations.get(group)
  if (known.pass === undefined || evaluation === undefined) return [known, nothing]
  const questions = [
    ...linkQuestions(known, reading, { nowMillis, random: known.pass.random }),
    ...(leadsHere(reading) ? leaderQuestions(reading) : [])
  ]
  return ask(known, known.pass, { group, evaluation, questions })
}

/** Only the leader's engine node is asked which replicas answer, since that makes it contact all of them. */
const leaderQuestions = (reading: Reading): ReadonlyArray<Question> => {
  const { group } = reading.status
  const reachability: Question = { key: reachabilityKey(group), effect: { _tag: "Reach", group } }
  return reading.abilities.measures
    ? [reachability, { key: engineRttsKey(reading), effect: { _tag: "ReadRtts", group } }]
    : [reachability]
}

/**
 * Runs the policy once all answers are in. A wanted transfer waits until all groups are evaluated; any other verdict is
 * final at once.
 */
export const judge = (state: PlacementState, group: string, nowMillis: number): PlacementStep => {
  const { guards, reading } = groupOf(state, group)
  const { pass } = state
  const evaluation = pass?.evaluations.get(group)
  if (pass === undefined || evaluation === undefined || reading === undefined) return [state, nothing]
  const view = groupView(state, reading, evaluation.reachability, nowMillis)
  const { decide } = policies[state.limits.policy]
  const [guarded, verdict] = decide(guards, view, policyLimits(state.limits, reading.abilities))
  const observation = observationOf(state, reading, view)
  const judged = withGroup(endEvaluation(state, group), group, {
    guards: guarded,
    view: leadsHere(reading) ? view : undefined
  })
  if (verdict._tag === "Stay") return conclude(judged, { group, observation }, verdict, nowMillis)
  const wish = { group, reading, reachability: evaluation.reachability, observation, verdict }
  return [
    judged.pass === undefined
      ? judged
      : { ...judged, pass: { ...judged.pass, wishes: { first: wish, rest: judged.pass.wishes } } },
    nothing
  ]
}

const observationOf = (state: PlacementState, reading: Reading, view: QuorumView): Observation => {
  const { leader, self, term } = reading.status
  const { limits } = state
  const row = Object.fromEntries(newestRow(state, reading))
  if (!leadsHere(reading) || policies[limits.policy].weigh === undefined) return { self, leader, term, row }
  const scores = view.voters.map(({ id }, voter) => [id, boundedMillis(reportedScore(view, voter, limits))] as const)
  return { self, leader, term, row, scores: Object.fromEntries(scores) }
}

/** What a write costs under each voter if all of them answer, in ms; undefined where the policy cannot compare voters. */
export const presumedScores = (
  state: PlacementState,
  status: GroupStatus,
  nowMillis: number
): PlacementDecision["scores"] => {
  const { policy } = state.limits
  const { reading } = groupOf(state, status.group)
  if (reading === undefined || policies[policy].weigh === undefined) return undefined
  const answering = new Map(status.voters.map(({ id }) => [id, { reachable: true, detail: undefined }]))
  const view = groupView(state, { ...reading, status }, answering, nowMillis)
  const scores = view.voters.map(({ id }, voter) => [id, reportedScore(view, voter, state.limits)] as const)
  return Object.fromEntries(scores.filter(([, millis]) => Number.isFinite(millis)))
}

const endEvaluation = (state: PlacementState, group: string): PlacementState =>
  state.pass === undefined
    ? state
    : {
        ...state,
        pass: { ...state.pass, evaluations: new Map([...state.pass.evaluations].filter(([other]) => other !== group)) }
      }

/** Records as the decision that the engine did not answer. */
export const evaluationFailed = (
  state: PlacementState,
  { group, nowMillis, reason }: Extract<PlacementEvent, { readonly _tag: "EvaluationFailed" }>
): PlacementStep => {
  if (state.pass?.evaluations.has(group) !== true) return [state, nothing]
  const open = new Set([...state.open].filter((key) => key !== reachabilityKey(group)))
  const observation = { self: undefined, leader: undefined, term: undefined, row: {} }
  return conclude({ ...endEvaluation(state, group), open }, { group, observation }, { _tag: "Stay", reason }, nowMillis)
}

/** Records the decision about a group, its rule, and when to evaluate the group again. */
export const conclude = (
  state: PlacementState,
  { group, observation }: { readonly group: string; readonly observation: Observation },
  action: LocalityAction,
  nowMillis: number
): PlacementStep => {
  const { decided, guards, reading } = groupOf(state, group)
  const rule = action._tag === "Stay" ? action.reason._tag : action.outcome._tag
  const sinceMillis = decided?.rule === rule ? decided.sinceMillis : nowMillis
  const waited = { nowMillis, sinceMillis }
  const [lacking, named] = action._tag === "Stay" ? nameLacking(state, group, action.reason, waited) : [[], undefined]
  const decision: Omit<PlacementDecision, "at"> = {
    group,
    ...observation,
    mode: state.limits.mode,
    policy: state.limits.policy,
    action: named === undefined ? action : { _tag: "Stay", reason: named }
  }
  const nextMillis = nextEvaluationMillis(named, guards, policyLimits(state.limits, reading?.abilities), {
    ...waited,
    groups: state.groups.size,
    isEvacuating: reading !== undefined && isEvacuating(state, reading),
    isStarting: isStarting(state, nowMillis)
  })
  const recorded = withGroup(state, group, { lacking, decided: { atMillis: nowMillis, rule, sinceMillis } })
  return [dueBy(recorded, group, nextMillis), [{ _tag: "Decide", decision }]]
}

/** `nearestPeer` does not know of drains. */
const isEvacuating = ({ limits: { mode, policy }, stance }: PlacementState, reading: Reading): boolean =>
  stance === "draining" &&
  mode === "act" &&
  policy !== "nearestPeer" &&
  leadsHere(reading) &&
  reading.status.voters.length > 1

/** Leadership stays, for this reason. */
export const staying = (reason: StayReason): LocalityAction => ({ _tag: "Stay", reason })
