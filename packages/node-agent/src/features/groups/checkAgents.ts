/** Turns the agents' observations into facts, and applies the rules about agents to them. It is pure. */
import { type EngineReading, type Finding, silenceOf } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"

import { colocatedMember } from "../../core/colocatedMember.ts"
import { unreachableAmong } from "../../engines/core/sharedFacts.ts"
import { lacksLeader } from "../../engines/core/survival.ts"
import type { ClusterView } from "../../engines/EngineHealth.ts"
import { hasProblem } from "../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../../engines/groups/Observation.ts"
import { type NoLeader, noLeaderRule } from "../../runtime/election/core/leaderless.ts"
import type { Checked } from "../../runtime/status/core/problemChanges.ts"
import { agentDown } from "../../runtime/status/core/rules.ts"
import { agentRules, cannotRead, isRunning, type UnreadEngine } from "./core/agentRules.ts"
import { doubledIn } from "./core/colocation.ts"

/** What is known besides the observations. */
interface AgentContext {
  readonly self: string
  readonly readings: ReadonlyArray<EngineReading>
  readonly isHosted?: boolean
  readonly noLeader?: NoLeader | undefined
  /** Nobody should be told to start these agents, or the engines beside them. */
  readonly retired?: ReadonlyArray<string>
  /** The findings that the engines' diagnoses have muted. They hide nothing. */
  readonly muted?: ReadonlyArray<Finding>
}

/**
 * An agent's problem is hidden while the engine's reading shows the cause: the node beside it is down, or has no
 * quorum.
 */
export const checkAgents = (
  { gone: allGone, groups, observations }: ClusterView,
  { isHosted, muted = [], noLeader, readings, retired = [], self }: AgentContext
): Checked => {
  const isWanted = (id: string | undefined) => id === undefined || !retired.includes(id)
  const replicas = new Map(groups.flatMap(({ copies }) => copies).map((replica) => [replica.member, replica]))
  const agentBeside = colocatedMember([
    ...allGone,
    ...observations.map(({ address, agent }) => ({ id: agent, address }))
  ])
  const replicasOf = (agent: string, known: ReadonlyArray<string | undefined>) =>
    [...replicas.values()].filter(
      ({ address, member: id }) => known.includes(id) || agentBeside({ id, address })?.id === agent
    )
  const unreachable = unreachableAmong(readings.flatMap(({ members }) => members))
  const mutedUnreachable = new Set(muted.flatMap(({ cause, members }) => (cause === undefined ? [] : members)))
  const isFailing = unreachable.size > 0 || readings.some(hasFailingGroup)

  const rejected = observations.flatMap(({ outsiders = [] }) => outsiders).filter(({ id }) => isWanted(id))
  const gone = allGone
    .filter(({ id }) => isWanted(id))
    .map((agent) => {
      const own = replicasOf(agent.id, agent.replicas)
      const unwatched = own.filter(({ agents, state }) => agents.length === 0 && state !== "down")
      const isHostDown = own.some(({ member, state }) => state === "down" && !mutedUnreachable.has(member))
      return Object.assign({ unwatched: unwatched.map(({ member }) => member), isHostDown }, agent)
    })
  const dead = gone.filter((one) => one.state === "dead" && !isRunning(one) && one.unwatched.length === 0)
  const unread = observations
    .filter(({ agent }) => isWanted(agent))
    .flatMap((observation) => {
      const known = observation.groups.map((group) => group.self)
      const own = replicasOf(observation.agent, known)
      const isNodeUnreachable = own.some(({ member }) => unreachable.has(member) && !mutedUnreachable.has(member))
      return unreadBy(observation, { isFailing, isNodeUnreachable })
    })
  const atOtherCluster = groups.flatMap((group) => group.strangers)
  const findings = [
    ...noLeaderRule.find({ noLeader, running: allGone.filter(isRunning) }),
    ...applyRules(agentRules, {
      self,
      isHosted,
      rejected,
      gone,
      unread,
      atOtherCluster,
      doubled: doubledIn(observations)
    }),
    ...agentDown.find(dead.flatMap(({ id, isHostDown, isInDoubt }) => (isHostDown || isInDoubt === true ? [] : id)))
  ]

  const absent = new Set([...gone, ...rejected].map(({ id }) => id))
  const blind = new Set<string | undefined>(observations.filter(hasProblem).map(({ agent }) => agent))
  return {
    findings,
    // When the status is ok, no problem may stay open.
    isHidden: ({ code, subject }) =>
      (isFailing || findings.length > 0) &&
      (code === noLeaderRule.code
        ? noLeader !== undefined
        : absent.has(subject) || (code === cannotRead.code && blind.has(subject)))
  }
}

const hasFailingGroup = ({ groups }: EngineReading): boolean =>
  groups.some((group) => lacksLeader(group) || group.copies.some(({ state }) => state === "down" || state === "cutOff"))

/** Wrong credentials and certificates are reported even if the node seems unreachable, because it may well be running. */
const unreadBy = (
  { agent, groups, trouble }: AgentObservation,
  engine: { readonly isFailing: boolean; readonly isNodeUnreachable: boolean }
): ReadonlyArray<UnreadEngine> => {
  const problems = [trouble, ...groups.map((group) => group.trouble)].filter((one) => one !== undefined)
  const denial = problems.find(({ kind }) => kind === "Unauthorized")
  if (denial !== undefined) return [{ agent, cause: "credentials", detail: denial.detail }]
  const distrust = problems.find(
    ({ detail, kind }) => kind === "Unavailable" && silenceOf(detail).cause === "certificate"
  )
  if (distrust !== undefined) return [{ agent, cause: "certificate", detail: distrust.detail }]
  // A node may respond and yet show none of its groups, as NATS does without a quorum.
  if (engine.isNodeUnreachable || (engine.isFailing && groups.some(({ awake }) => awake === true))) return []
  const isBlind = groups.every((group) => group.trouble !== undefined)
  const found =
    trouble ?? groups.find((group) => group.trouble !== undefined && (group.awake !== true || isBlind))?.trouble
  if (found === undefined) return []
  const isUnreachable = ["refused", "nameNotFound"].includes(silenceOf(found.detail).cause)
  return [{ agent, cause: isUnreachable ? "unreachable" : "other", detail: found.detail }]
}
