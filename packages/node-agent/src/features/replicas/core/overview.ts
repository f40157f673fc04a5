/** What people see of the coordinator's picture: the overview, the explanation of a group, and what a drain waits for. */
import { listed, plural } from "@coterie/election/rules"

import { shortDuration } from "../../../core/shortDuration.ts"
import type { Workload } from "../../drain/responses.ts"
import type { Overview } from "../responses.ts"
import { balancingHolds, type Policy } from "./agenda.ts"
import { describeMove, moveReasons } from "./describeMove.ts"
import { type GroupPicture, sourceOf, workingVoters } from "./picture.ts"
import type { Picture, ReplicaPlan } from "./planning.ts"
import { type NodePicture, responds } from "./Sources.ts"
import { discardCommand, leftAlone, movedVoter, rebuildAdvice, stoppedVoter, wayOut } from "./waysOut.ts"

/** The result of the coordinator's last round. */
export interface Round {
  readonly coordinator: string
  /** The voters of the agents' own election, without those that have left for good. */
  readonly agentVoters: ReadonlyArray<string>
  readonly picture: Picture
  readonly plan: ReplicaPlan
  readonly policy: Policy
  /** Why the host's `wanted` gave no complete list. */
  readonly wantedProblem: string | undefined
  /** In ms of the coordinator's monotonic clock. */
  readonly now: number
}

type GroupRow = Overview["groups"][number]

export const overviewOf = (round: Round): Overview => {
  const { coordinator, picture, plan, policy } = round
  const groups = [...picture.groups.values()]
    .map((group) => groupRow(group, round))
    .toSorted((one, other) => (one.group < other.group ? -1 : 1))
  const byNode = Map.groupBy(
    groups.flatMap(({ replicas }) => replicas),
    ({ node }) => node
  )
  const ids = new Set([
    ...[...picture.nodes.values()].filter(({ isListed }) => isListed).map(({ id }) => id),
    ...[...byNode.keys()].filter((id) => id !== undefined)
  ])
  const nodes = [...ids].toSorted().map((id) => {
    const node = picture.nodes.get(id)
    const roles = (byNode.get(id) ?? []).map(({ role }) => role)
    const leaders = roles.filter((role) => role === "leader").length
    const replicas = leaders + roles.filter((role) => role === "voter").length
    const state = node === undefined ? ("dead" as const) : stateOf(node)
    return { node: id, state, zone: node?.zone, cpu: node?.cpu, replicas, leaders, problem: node?.problem }
  })
  return {
    coordinator,
    mode: policy.mode,
    holds: balancingHolds(picture, policy),
    nodes,
    groups,
    moves: runningMoves(round),
    planned: plannedMoves(round),
    drops: [...plan.drops].map(([group, node]) => ({ group, node }))
  }
}

const stateOf = ({ hasTurn, isDrained, state }: NodePicture): Overview["nodes"][number]["state"] => {
  if (hasTurn) return "restarting"
  return isDrained && state === "up" ? "draining" : state
}

/** The plan is older than the steps that its round has started. */
export const plannedMoves = ({ picture, plan }: Round): Overview["planned"] =>
  [...plan.moves.values()].filter(({ group }) => !picture.beginning.has(group))

export const runningMoves = ({ now, picture }: Round): Overview["moves"] =>
  [...picture.groups.values()].flatMap(({ group, moves: [move], track }) => {
    const beginning = picture.beginning.get(group)
    if (move === undefined) return beginning ? [{ ...beginning, step: "beginning", ageMs: 0 }] : []
    return {
      group,
      from: sourceOf(move, picture),
      to: move.node,
      cause: move.cause,
      step: track?.summary ?? "beginning",
      ageMs: Math.round(now - (track?.move?.beganAt ?? now))
    }
  })

export const groupState = (group: GroupPicture): GroupRow["state"] => {
  const { doubts, identity, intents, kept, leader, members, strays, track, voters, wanted } = group
  if (wanted === undefined) return "unmanaged"
  if (leader === undefined || workingVoters(group) * 2 <= voters.length) return "unavailable"
  if (intents.length > 0) return "moving"
  if (workingVoters(group) !== wanted || voters.length !== wanted || track?.kind === "Blocked")
    return "degraded"
  if (identity === undefined && doubts.size > 0) return "degraded"
  const hasOwnLearner = members.some(({ isVoter, name, node = name }) => !isVoter && node !== name)
  return strays.some(({ name }) => !kept.has(name)) || hasOwnLearner ? "moving" : "ok"
}

/** What keeps the group from its next step. */
export const obstacleOf = ({ replicas, track }: GroupPicture): string | undefined => {
  if (replicas.length === 0) return "no live node has a replica"
  if (track?.failure !== undefined) return `cannot ${track.summary}: ${track.failure}`
  return track?.kind === "Blocked" || track?.kind === "Unreadable" ? track.summary : undefined
}

const groupRow = (group: GroupPicture, { picture, plan }: Round): GroupRow => {
  const { leader, members, replicas, strays, wanted } = group
  const urlOf = (name: string) => replicas.find((replica) => replica.name === name)?.url
  const others = replicas.filter(({ name }) => !members.some((member) => member.name === name))
  const keptOf = (name: string) => leftAlone(group).find((one) => one.name === name)?.why
  return {
    group: group.group,
    id: group.identity?.id,
    wanted,
    leader,
    state: groupState(group),
    problem: obstacleOf(group) ?? (plan.stranded.has(group.group) ? noTarget : undefined),
    replicas: [
      ...members.map(({ isUp, isVoter, name, node }) => {
        const role = name === leader ? "leader" : isVoter ? "voter" : "learner"
        return { name, node, role, isUp, url: urlOf(name), kept: keptOf(name) } as const
      }),
      ...others.map((replica) => {
        const { isRunning, name, node, url } = replica
        const isUp = isRunning && responds(picture.nodes.get(node))
        return {
          name,
          node,
          role: strays.includes(replica) ? "stray" : "new",
          isUp,
          url,
          kept: keptOf(name)
        } as const
      })
    ]
  }
}

const noTarget = "no other node can take a replica"

/** For `coterie why replicas`. */
export const explainGroup = (group: GroupPicture, round: Round): ReadonlyArray<string> => {
  const { group: name, members, strays, voters, wanted } = group
  const alone = leftAlone(group)
  const where = listed(voters.map(({ name, node }) => node ?? name))
  return [
    voters.length === 0 ? `the members of ${name} are not known` : `${name} has its voters on ${where}`,
    wanted === undefined
      ? "the host's wanted() does not name it, so it is left alone"
      : `it should have ${plural(wanted, "voter")}, and ${workingVoters(group)} respond`,
    ...voters.filter(({ isUp }) => !isUp).map((voter) => explainSilence(voter, group, round)),
    ...members.flatMap((one) =>
      one.node === undefined ? `${one.name} is named after no node, so it is never changed` : []
    ),
    ...alone.flatMap(({ name, why }) => [why, wayOut(group, name)]),
    ...strays
      .filter(
        (stray) => wanted !== undefined && voters.length > 0 && !alone.some((one) => one.name === stray.name)
      )
      .map((stray) => `${stray.name} is no member; it is deleted once the group is whole`),
    ...(wanted === undefined ? [] : explainMoves(group, round))
  ]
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
  if (group.doubts.has(name)) return `${name} is in doubt, and is replaced after ${replaceAfter}`
  if (
    stoppedVoter({ ...group, voters: group.voters.filter((voter) => voter.name === name) }, round) ===
    undefined
  )
    return `${silence}; it is replaced after ${replaceAfter} if its node is dead or drained, or it is broken`
  const moved = movedVoter(group)
  const cause = moved?.name === name ? moved.why : "its node is up"
  return `${silence}, and ${cause}; start it, or rebuild it with ${discardCommand(group, name)}`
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

/** What the drain of a node waits for. A restart's drain moves no replica. `drained` may hold drains that are only being checked. */
export const replicasOn = (
  node: string,
  drained: ReadonlyArray<string>,
  { picture, policy }: Round
): ReadonlyArray<Workload> => {
  const own = picture.nodes.get(node)
  if (own?.hasTurn === true) return []
  const takers = [...picture.nodes.values()].filter(
    ({ id, isListed, state }) => isListed && state !== "dead" && !drained.includes(id)
  )
  const held = [...picture.groups.values()].filter(
    (group) =>
      [...group.members, ...group.replicas, ...group.intents].some((one) => one.node === node) ||
      picture.beginning.get(group.group)?.to === node ||
      // Only a node that reports can show that it has no part in a group that cannot be read.
      (group.members.length === 0 && group.replicas.length > 0 && !responds(own))
  )
  const whyStays = ({ identity, kept, members, replicas, voters, wanted }: GroupPicture) => {
    if (wanted === undefined) return "the host's wanted() omits their groups: name them there, or delete them"
    if (policy.mode === "advise") return "the agents only advise: set replicas.mode: act"
    const here = [...members, ...replicas].filter((one) => one.node === node)
    if (identity !== undefined && here.length > 0 && here.every(({ name }) => kept.has(name)))
      return `nothing proves their removal: give each up with coterie group discard GROUP ${node}`
    const seats = takers.length + voters.filter((voter) => voter.node === undefined).length
    const isVoter = voters.some((voter) => voter.node === node)
    return isVoter && seats < wanted
      ? "too few other nodes can take them: add a node, or undrain one"
      : undefined
  }
  return [...Map.groupBy(held, whyStays)].map(([stays, groups]) => {
    const obstacles = groups.map(obstacleOf)
    const isStuck = stays === undefined && !obstacles.includes(undefined)
    const waitsFor = isStuck ? `${groups[0]?.group}: ${obstacles[0]}` : undefined
    return { kind: "replicas", name: plural(groups.length, "replica"), count: groups.length, stays, waitsFor }
  })
}
