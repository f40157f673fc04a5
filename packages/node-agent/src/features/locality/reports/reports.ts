/** The API's reports about leader placement: explanations, round trips, what-if plans and decisions. */
import type { ReplicaGroup } from "@coterie/election"
import { listed } from "@coterie/election/rules"
import {
  freshnessAt,
  type GroupExplanation,
  type GroupPlanReport,
  LeaderLocality,
  type PlanNode
} from "@coterie/locality"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Effect, Option } from "effect"

import { AssumptionUnreadable, NotThere } from "../../../api/problems.ts"
import { asOf } from "../../../api/responses.ts"
import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import { colocatedMember } from "../../../core/colocatedMember.ts"
import { absentVoters, isQuorumLost } from "../../../engines/core/survival.ts"
import { recentPoll } from "../../../engines/EngineHealth.ts"
import { judgeGroups } from "../../../engines/groups/groupsReading.ts"
import { readGroup } from "../../../engines/groups/readGroups.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Groups } from "../../groups/Groups.ts"
import type { GroupsReport } from "../../groups/responses.ts"
import { planNodes } from "../core/planNodes.ts"
import type { DecisionsReport, ExplainGroupReport, LocalityPlanReport, RttReport } from "../responses.ts"
import { placesIn, rttLinks } from "./rttLinks.ts"

/** This agent's own locality; undefined if it places no leaders. */
export const ownLocality = Effect.map(Effect.serviceOption(LeaderLocality), Option.getOrUndefined)

const runningLocality = Effect.filterOrFail(
  ownLocality,
  (locality) => locality !== undefined,
  () =>
    new NotThere({
      detail: "this agent does not watch leader placement; set backend, and locality.enabled: true"
    })
)

const head = Effect.gen(function* () {
  const config = yield* CurrentConfig
  return { node: config.node.id, asOf: yield* asOf }
})

/** Why a group is led from where it is. Fails with `NotThere` for a group about which nothing was decided. */
export const explainGroupReport = Effect.fnUntraced(function* (group: string) {
  const locality = yield* runningLocality
  const explanation = yield* Effect.mapError(
    locality.explain(group),
    ({ message }) => new NotThere({ detail: message })
  )
  const since = yield* leaderSince(explanation)
  const seen = (yield* recentPoll).groups.filter((view) => view.name === group)
  const stopped = seen.find(isQuorumLost)
  return {
    schema: "explain-group/v1",
    ...(yield* head),
    ...(stopped === undefined ? { since, explanation } : { explanation: withoutQuorum(explanation, stopped) }),
    problems: judgeGroups(seen, yield* (yield* Status).mutedCodes)
  } satisfies ExplainGroupReport
})

/** One engine node cannot tell a lost quorum from an election, and costs from before the loss no longer hold. */
const withoutQuorum = (explanation: GroupExplanation, view: ReplicaGroup): GroupExplanation => ({
  ...explanation,
  leader: view.leader,
  term: view.term,
  summary: `${view.leader === undefined ? "no leader" : `stays at ${view.leader}`}: ${explainLostQuorum(view)}`,
  best: undefined,
  gainMillis: undefined,
  neededMillis: undefined,
  voters: []
})

/** Such as "no quorum, n2 and n3 do not answer". */
const explainLostQuorum = (group: ReplicaGroup): string => {
  const absent = absentVoters(group)
  return `no quorum, ${listed(absent)} ${absent.length === 1 ? "does" : "do"} not answer`
}

/** Returns the current leader if it differs from the one in the explanation, and the engine responds. */
const leaderSince = Effect.fnUntraced(function* (explanation: GroupExplanation) {
  const { engine } = yield* Groups
  if (engine === undefined) return undefined
  const now = yield* Effect.option(readGroup(engine, explanation.group))
  return Option.isNone(now) || now.value.leader === explanation.leader
    ? undefined
    : { leader: now.value.leader, term: now.value.term }
})

/** Round trips between all places; `groups` is a recent reading of the engine's groups. */
export const rttReport = Effect.fnUntraced(function* (groups: GroupsReport) {
  const locality = yield* runningLocality
  const matrix = yield* locality.matrix
  const nowMillis = yield* monotonicMillis
  const replicas = replicasIn(groups)
  const memberBeside = colocatedMember(yield* knownMembers)
  return {
    schema: "rtt/v1",
    ...(yield* head),
    places: placesIn(matrix).map((place) => {
      const there = replicas.filter(({ address, id }) => (address || id) === place)
      const zone = there.map((replica) => memberBeside(replica)?.zone).find((known) => known !== undefined)
      return { place, zone, replicas: distinctIds(there) }
    }),
    links: rttLinks(matrix, freshnessAt(locality.options, nowMillis))
  } satisfies RttReport
})

/** A what-if plan. Fails with `AssumptionUnreadable`. */
export const localityPlanReport = Effect.fnUntraced(function* (
  assumptions: ReadonlyArray<string>,
  groups: GroupsReport
) {
  const locality = yield* runningLocality
  const nodes = planNodes(yield* knownMembers, replicasIn(groups))
  const seen = (yield* recentPoll).groups
  const plan = yield* Effect.mapError(
    currentPlans(locality, { assumptions, nodes }, seen),
    ({ at, expected, message, part, text }) => new AssumptionUnreadable({ detail: message, text, part, at, expected })
  )
  return {
    schema: "locality-plan/v1",
    ...(yield* head),
    assumptions,
    nodes,
    groups: plan,
    problems: judgeGroups(seen, yield* (yield* Status).mutedCodes)
  } satisfies LocalityPlanReport
})

/** Stands for all unreachable voters of a group. It cannot clash with a node id, because ids have no spaces. */
const unreachableName = "silent voters"

/**
 * Adjusts the plans to the engine's current state, because the planner's last evaluation may be minutes old.
 * Unreachable voters count as down, and groups that have another leader by now are left out.
 */
const currentPlans = Effect.fnUntraced(function* (
  locality: Pick<LeaderLocality["Service"], "plan">,
  { assumptions, nodes }: { readonly assumptions: ReadonlyArray<string>; readonly nodes: ReadonlyArray<PlanNode> },
  groups: ReadonlyArray<ReplicaGroup>
) {
  const plans = byGroup(yield* locality.plan(assumptions, nodes))
  for (const { leader, name: group } of groups) {
    const planned = plans.get(group)?.before.leader
    if (leader !== undefined && planned !== undefined && leader !== planned) plans.delete(group)
  }
  const degraded = groups.filter((view) => plans.has(view.name) && absentVoters(view).length > 0)
  // Groups on the same nodes share one run of the planner.
  for (const same of Map.groupBy(degraded, (view) => JSON.stringify(absentVoters(view))).values()) {
    const known = [...nodes, { name: unreachableName, replicas: same.slice(0, 1).flatMap(absentVoters) }]
    const down = `${unreachableName} down`
    const now = byGroup(yield* locality.plan([down], known))
    const then = byGroup(yield* locality.plan([down, ...assumptions], known))
    for (const { name: group } of same) {
      const before = now.get(group)?.after
      const plan = then.get(group)
      if (before !== undefined && plan !== undefined) plans.set(group, { ...plan, before })
    }
  }
  return [...plans.values()]
})

const byGroup = (plans: ReadonlyArray<GroupPlanReport>) => new Map(plans.map((plan) => [plan.group, plan]))

const knownMembers = Effect.gen(function* () {
  const membership = yield* Membership
  return (yield* membership.members).map(({ address, id, metadata }) => ({
    id,
    address,
    zone: metadata["zone"]
  }))
})

const replicasIn = ({ groups }: GroupsReport) => groups.flatMap(({ nonVoters, voters }) => [...voters, ...nonVoters])

const distinctIds = (replicas: ReadonlyArray<{ readonly id: string }>): ReadonlyArray<string> =>
  [...new Set(replicas.map(({ id }) => id))].toSorted()

/** The latest decisions, newest last. */
export const decisionsReport = Effect.fnUntraced(function* (limit: number) {
  const config = yield* CurrentConfig
  const locality = yield* ownLocality
  const decisions = locality === undefined ? [] : (yield* locality.recent).slice(-limit)
  return { schema: "decisions/v1", node: config.node.id, decisions } satisfies DecisionsReport
})
