/** Turns the coordinator's picture into the overview that `coterie replicas` shows. */
import type { Overview } from "../responses.ts"
import { balancingHolds, type Policy } from "./agenda.ts"
import { type GroupPicture, sourceOf, workingVoters } from "./picture.ts"
import type { Picture, ReplicaPlan } from "./planning.ts"
import { type NodePicture, responds } from "./Sources.ts"
import { leftAlone } from "./waysOut.ts"

/** The result of the coordinator's last round. */
export interface Round {
  readonly coordinator: string
  /** The voters of the agents' own election, and those that `recover-quorum` has dropped. A replaced or decommissioned voter is left out. */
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
    const { cpu, disk, problem, zone } = node ?? {}
    const diskUsed = disk && 1 - disk.freeBytes / disk.totalBytes
    return { node: id, state, zone, cpu, diskUsed, replicas, leaders, problem }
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
  const { doubts, identity, intents, leader, track, voters, wanted } = group
  if (wanted === undefined) return "unmanaged"
  if (leader === undefined || workingVoters(group) * 2 <= voters.length) return "unavailable"
  if (group.outage !== undefined) return "degraded"
  if (intents.length > 0) return "moving"
  const isHeldUp = track?.kind === "Blocked" || (identity === undefined && doubts.size > 0)
  if (workingVoters(group) !== wanted || voters.length !== wanted || isHeldUp) return "degraded"
  return hasLeftovers(group) ? "moving" : "ok"
}

const hasLeftovers = ({ kept, members, strays }: GroupPicture): boolean =>
  strays.some(({ name }) => !kept.has(name)) ||
  members.some(({ isVoter, name, node = name }) => !isVoter && node !== name)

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
    problem: group.outage ?? obstacleOf(group) ?? (plan.stranded.has(group.group) ? noTarget : undefined),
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
          role: strays.includes(replica) ? roleOfStray(replica, group) : "new",
          isUp,
          url,
          kept: keptOf(name)
        } as const
      })
    ]
  }
}

/** While no replica lists the members, a replica counts as the voter that it last was. */
const roleOfStray = ({ isRetired, name }: GroupPicture["strays"][number], { kept, members }: GroupPicture) =>
  members.length > 0 || isRetired || kept.has(name) ? "stray" : "voter"

export const noTarget = "no other node can take a replica"
