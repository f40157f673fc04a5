/** Says in sentences where a group's replicas are, and what happens to them next. */
import { listed, plural, shellLine } from "@coterie/election/rules"

import { shortDuration } from "../../../../core/shortDuration.ts"
import { describeMove, moveReasons } from "../../model/core/describeMove.ts"
import { isSuspended } from "../../model/core/groupSettings.ts"
import { isOnProbation } from "../../model/core/lifecycle/codec.ts"
import { describeHealth, isNotable } from "../../model/core/replicaHealth.ts"
import { explainTargets } from "../../scheduler/core/explainTargets.ts"
import { type Round, runningMoves } from "../../scheduler/core/Round.ts"
import { balancingHolds } from "../../scheduler/core/selectTasks.ts"
import { nodeOfMember, responds } from "../../state/core/ClusterState.ts"
import { type CoordinatedGroup, groupState, workingVoters } from "../../state/core/groupStatus.ts"
import { holdOf } from "../../state/core/holds.ts"
import { whyNotRebuilt } from "./healthRules.ts"
import { noTarget, obstacleOf } from "./overview.ts"
import { denialOf, foundingProblem } from "./registryRules.ts"
import {
  discardLine,
  keptReplicas,
  movedVoter,
  rebuildAdvice,
  remedyFor,
  restartAdvice,
  stoppedVoter
} from "./remedies.ts"

/** For `coterie why replicas`. */
export const explainGroup = (group: CoordinatedGroup, round: Round): ReadonlyArray<string> => {
  const { group: name, members, outage, strays, voters, wanted } = group
  const hold = holdOf(group)
  if (hold !== undefined && isSuspended(group.registered)) return [hold]
  if (groupState(group) === "unavailable")
    return group.registered?.founding === undefined
      ? (explainRefusal(group, round) ?? explainOutage(group, round))
      : [`${name} is being created`, foundingProblem(group, round) ?? "its first replica is starting"]
  const alone = keptReplicas(group)
  const working = workingVoters(group)
  const where = listed(voters.map(({ name, node }) => node ?? name))
  return [
    voters.length === 0 ? `the members of ${name} are not known` : `${name} has its voters on ${where}`,
    wanted === undefined
      ? "the host's wanted() does not name it, so it is left alone"
      : `it should have ${plural(wanted, "voter")}, and ${working} ${working === 1 ? "responds" : "respond"}`,
    ...(outage === undefined ? [] : [outage]),
    ...voters.flatMap((one) => (one.health && isNotable(one.health) ? describeHealth(one.name, one.health) : [])),
    ...voters.filter(({ isUp }) => !isUp).map((voter) => explainUnreachable(voter, group, round)),
    ...group.replicas.flatMap((one) =>
      one.isRunning || one.problem === undefined ? [] : `${one.name} is not running: ${one.problem}`
    ),
    ...(hold === undefined ? [] : [hold]),
    ...members.flatMap((one) =>
      one.node === undefined ? `${one.name} is named after no node, so it is never changed` : []
    ),
    ...alone.flatMap(({ name, why }) => [why, remedyFor(group, name)]),
    ...strays
      .filter((stray) => wanted !== undefined && voters.length > 0 && !alone.some((one) => one.name === stray.name))
      .map((stray) => `${stray.name} is no member; it is deleted once the group is whole`),
    ...(wanted === undefined ? [] : explainMoves(group, round)),
    ...(wanted === undefined ? [] : explainTargets(group, round.cluster, round.plan))
  ]
}

/** Such a group probably serves its clients, so a recovery would only lose writes. */
const explainRefusal = (group: CoordinatedGroup, round: Round): ReadonlyArray<string> | undefined => {
  const advice =
    denialOf(group, round)?.remedy ?? (group.progress?.isUnauthorized === true ? group.progress.summary : undefined)
  if (advice === undefined) return undefined
  return [
    `${group.group} refuses the agents' credentials, so nothing is repaired; it may still serve its clients`,
    advice
  ]
}

/** Without a majority, nothing confirms who is a member. So this says only what each node reports. */
const explainOutage = (group: CoordinatedGroup, { cluster }: Round): ReadonlyArray<string> => {
  const { group: name, identity, replicas, progress, voters } = group
  const alone = keptReplicas(group)
  const names = new Set([
    ...(identity?.voters ?? voters.map((voter) => voter.name)),
    ...replicas.map((one) => one.name)
  ])
  const survivor = replicas.find((one) => one.view !== undefined) ?? replicas[0]
  const recover = shellLine(["coterie", "group", "recover", name, "--from", survivor?.node ?? "NODE"])
  const [otherwise, ownSteps] =
    group.registered === undefined
      ? ["bootstrap it if it is new", "recover a survivor with the engine's own tools, and "]
      : ["delete it and restore a backup", ""]
  if (names.size === 0) return [`no live node has a replica of ${name}; start its nodes, or ${otherwise}`]
  return [
    `${name} has no leader that a majority confirms, so nothing is repaired`,
    ...[...names]
      .toSorted()
      .map((member) => alone.find((one) => one.name === member)?.why ?? asReported(member, group, cluster)),
    ...(progress?.kind === "Unreadable" ? [progress.summary] : []),
    holdOf(group) ??
      (alone[0] === undefined
        ? `start its other voters; if they are gone for good, ${ownSteps}run ${recover}`
        : remedyFor(group, alone[0].name))
  ]
}

const asReported = (name: string, { replicas }: CoordinatedGroup, { nodes }: Round["cluster"]): string => {
  const replica = replicas.find((one) => one.name === name)
  const node = replica?.node ?? nodeOfMember(name, nodes)
  if (node === undefined) return `${name} is named after no node, so nothing is known about it`
  if (!responds(nodes.get(node))) return `the agent beside ${name} does not respond`
  if (replica === undefined) return `the host of ${node} no longer lists ${name}`
  if (!replica.isRunning) return `${name} is not running${replica.problem === undefined ? "" : `: ${replica.problem}`}`
  if (replica.view === undefined) return `${name} is running, and does not respond`
  return `${name} responds, and ${replica.follows === undefined ? "has no leader" : `follows ${replica.follows}`}`
}

const explainUnreachable = (
  { isDead, name, node = name }: CoordinatedGroup["voters"][number],
  group: CoordinatedGroup,
  round: Round
): string => {
  const { identity, progress } = group
  const { now, cluster } = round
  if (identity?.discarded.includes(name) === true)
    return `${name} is discarded, and leaves once its successor has a place`
  const unreachable = `${name} has been unreachable for ${shortDuration(now - (progress?.unreachableSince.get(name) ?? now))}`
  const replaceAfter = shortDuration(cluster.replaceMillis)
  if (cluster.nodes.get(node)?.hasTurn === true)
    return `${unreachable}, and is not replaced during its restart; if that has stopped, run coterie restart --cancel`
  if (isDead) return `${unreachable}, and counts as dead`
  if (group.replicas.some((one) => one.name === name && one.isBroken === true && isOnProbation(one)))
    return `${name} has broken like the replica that it replaced; fix the cause, and run ${discardLine(group, name)}`
  if (group.conflicts.has(name)) return `${name} is quarantined, and is replaced after ${replaceAfter}`
  if (stoppedVoter({ ...group, voters: group.voters.filter((voter) => voter.name === name) }, round) === undefined)
    return `${unreachable}; it is replaced after ${replaceAfter} if its node is dead or drained, or it is broken`
  const moved = movedVoter(group)
  const cause = moved?.name === name ? moved.why : "its node is up"
  return `${unreachable}, and ${cause}; ${restartAdvice(group, name)}`
}

const explainMoves = (group: CoordinatedGroup, round: Round): ReadonlyArray<string> => {
  const { cluster, plan, policy } = round
  const running = runningMoves(round).find((move) => move.group === group.group)
  const planned = running ? undefined : plan.moves.get(group.group)
  const drop = plan.drops.get(group.group)
  const isWaiting = planned !== undefined || drop !== undefined
  const sentences = [
    running &&
      `${describeMove(running)} began ${shortDuration(running.ageMs)} ago, because ${moveReasons[running.cause]}; its step: ${running.step}`,
    planned && `${describeMove(planned)} is planned, because ${moveReasons[planned.cause]}`,
    drop === undefined ? undefined : `it has a voter too many, and the one on ${drop} is to go`,
    plan.stranded.has(group.group) ? noTarget : undefined,
    obstacleOf(group),
    whyNotRebuilt(group, round) ?? rebuildAdvice(group),
    ...(isWaiting && policy.mode === "advise" ? ["the agents only advise; replicas.mode: act lets them move it"] : []),
    ...(isWaiting ? balancingHolds(cluster, policy) : [])
  ].filter((sentence) => sentence !== undefined)
  return sentences.length > 0 ? sentences : ["no move of it is planned"]
}
