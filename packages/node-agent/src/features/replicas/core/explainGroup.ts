/** Says in sentences where a group's replicas are, and what happens to them next. */
import { listed, plural, shellLine } from "@coterie/election/rules"

import { shortDuration } from "../../../core/shortDuration.ts"
import { balancingHolds } from "./agenda.ts"
import { describeMove, moveReasons } from "./describeMove.ts"
import { explainTargets } from "./explainTargets.ts"
import { foundingProblem } from "./listRules.ts"
import { groupState, noTarget, obstacleOf, type Round, runningMoves } from "./overview.ts"
import { type GroupPicture, workingVoters } from "./picture.ts"
import { nodeOfMember, responds } from "./Sources.ts"
import { discardLine, leftAlone, movedVoter, rebuildAdvice, stoppedVoter, wayOut } from "./waysOut.ts"

/** For `coterie why replicas`. */
export const explainGroup = (group: GroupPicture, round: Round): ReadonlyArray<string> => {
  const { group: name, members, outage, strays, voters, wanted } = group
  if (groupState(group) === "unavailable")
    return group.entry?.founding === undefined
      ? explainOutage(group, round)
      : [`${name} is being created`, foundingProblem(group, round) ?? "its first replica is starting"]
  const alone = leftAlone(group)
  const where = listed(voters.map(({ name, node }) => node ?? name))
  return [
    voters.length === 0 ? `the members of ${name} are not known` : `${name} has its voters on ${where}`,
    wanted === undefined
      ? "the host's wanted() does not name it, so it is left alone"
      : `it should have ${plural(wanted, "voter")}, and ${workingVoters(group)} respond`,
    ...(outage === undefined ? [] : [outage]),
    ...voters.filter(({ isUp }) => !isUp).map((voter) => explainSilence(voter, group, round)),
    ...group.replicas.flatMap((one) =>
      one.isRunning || one.problem === undefined ? [] : `${one.name} is not running: ${one.problem}`
    ),
    ...members.flatMap((one) =>
      one.node === undefined ? `${one.name} is named after no node, so it is never changed` : []
    ),
    ...alone.flatMap(({ name, why }) => [why, wayOut(group, name)]),
    ...strays
      .filter(
        (stray) => wanted !== undefined && voters.length > 0 && !alone.some((one) => one.name === stray.name)
      )
      .map((stray) => `${stray.name} is no member; it is deleted once the group is whole`),
    ...(wanted === undefined ? [] : explainMoves(group, round)),
    ...(wanted === undefined ? [] : explainTargets(group, round.picture, round.plan))
  ]
}

/** Without a majority, nothing confirms who is a member. So this says only what each node reports. */
const explainOutage = (group: GroupPicture, { picture }: Round): ReadonlyArray<string> => {
  const { group: name, identity, replicas, track, voters } = group
  const alone = leftAlone(group)
  const names = new Set([
    ...(identity?.voters ?? voters.map((voter) => voter.name)),
    ...replicas.map((one) => one.name)
  ])
  const survivor = replicas.find((one) => one.view !== undefined) ?? replicas[0]
  const recover = shellLine(["coterie", "group", "recover", name, "--from", survivor?.node ?? "NODE"])
  const [otherwise, ownSteps] =
    group.entry === undefined
      ? ["bootstrap it if it is new", "recover a survivor with the engine's own tools, and "]
      : ["delete it and restore a backup", ""]
  if (names.size === 0) return [`no live node has a replica of ${name}; start its nodes, or ${otherwise}`]
  return [
    `${name} has no leader that a majority confirms, so nothing is repaired`,
    ...[...names]
      .toSorted()
      .map((member) => alone.find((one) => one.name === member)?.why ?? asReported(member, group, picture)),
    ...(track?.kind === "Unreadable" ? [track.summary] : []),
    alone[0] === undefined
      ? `start its other voters; if they are gone for good, ${ownSteps}run ${recover}`
      : wayOut(group, alone[0].name)
  ]
}

const asReported = (name: string, { replicas }: GroupPicture, { nodes }: Round["picture"]): string => {
  const replica = replicas.find((one) => one.name === name)
  const node = replica?.node ?? nodeOfMember(name, nodes)
  if (node === undefined) return `${name} is named after no node, so nothing is known about it`
  if (!responds(nodes.get(node))) return `the agent beside ${name} does not respond`
  if (replica === undefined) return `the host of ${node} no longer lists ${name}`
  if (!replica.isRunning)
    return `${name} is not running${replica.problem === undefined ? "" : `: ${replica.problem}`}`
  if (replica.view === undefined) return `${name} is running, and does not respond`
  return `${name} responds, and ${replica.follows === undefined ? "has no leader" : `follows ${replica.follows}`}`
}

const explainSilence = (
  { isDead, name, node = name }: GroupPicture["voters"][number],
  group: GroupPicture,
  round: Round
): string => {
  const [{ identity, track }, { now, picture }] = [group, round]
  if (identity?.discarded.includes(name) === true)
    return `${name} is discarded, and leaves once its successor has a place`
  const silence = `${name} has been unreachable for ${shortDuration(now - (track?.silentSince.get(name) ?? now))}`
  const replaceAfter = shortDuration(picture.replaceMillis)
  if (picture.nodes.get(node)?.hasTurn === true)
    return `${silence}, and is not replaced during its restart; if that has stopped, run coterie restart --cancel`
  if (isDead) return `${silence}, and counts as dead`
  if (
    group.replicas.some((one) => one.name === name && one.isBroken === true && one.spec?.isRebuilt === true)
  )
    return `${name} has broken like the replica that it replaced; fix the cause, and run ${discardLine(group, name)}`
  if (group.doubts.has(name)) return `${name} is in doubt, and is replaced after ${replaceAfter}`
  if (
    stoppedVoter({ ...group, voters: group.voters.filter((voter) => voter.name === name) }, round) ===
    undefined
  )
    return `${silence}; it is replaced after ${replaceAfter} if its node is dead or drained, or it is broken`
  const moved = movedVoter(group)
  const cause = moved?.name === name ? moved.why : "its node is up"
  return `${silence}, and ${cause}; restart it, or rebuild it with ${discardLine(group, name)}`
}

const explainMoves = (group: GroupPicture, round: Round): ReadonlyArray<string> => {
  const { picture, plan, policy } = round
  const running = runningMoves(round).find((move) => move.group === group.group)
  const [planned, drop] = [running ? undefined : plan.moves.get(group.group), plan.drops.get(group.group)]
  const isWaiting = planned !== undefined || drop !== undefined
  const sentences = [
    running &&
      `${describeMove(running)} began ${shortDuration(running.ageMs)} ago, because ${moveReasons[running.cause]}; its step: ${running.step}`,
    planned && `${describeMove(planned)} is planned, because ${moveReasons[planned.cause]}`,
    drop === undefined ? undefined : `it has a voter too many, and the one on ${drop} is to go`,
    plan.stranded.has(group.group) ? noTarget : undefined,
    obstacleOf(group),
    rebuildAdvice(group),
    ...(isWaiting && policy.mode === "advise"
      ? ["the agents only advise; replicas.mode: act lets them move it"]
      : []),
    ...(isWaiting ? balancingHolds(picture, policy) : [])
  ].filter((sentence) => sentence !== undefined)
  return sentences.length > 0 ? sentences : ["no move of it is planned"]
}
