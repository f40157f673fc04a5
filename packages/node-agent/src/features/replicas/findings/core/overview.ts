/** Turns the coordinator's last round into the overview that `coterie replicas` shows. */
import { backupStateOf } from "../../backups/core/backupState.ts"
import { isSuspended } from "../../model/core/groupSettings.ts"
import { isKept, isWithdrawn, reasonOf } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Overview } from "../../model/responses.ts"
import { plannedMoves, type Round, runningMoves } from "../../scheduler/core/Round.ts"
import { balancingHolds } from "../../scheduler/core/selectTasks.ts"
import { type NodeStatus, responds } from "../../state/core/ClusterState.ts"
import { type CoordinatedGroup, groupState } from "../../state/core/groupStatus.ts"
import { holdOf } from "../../state/core/holds.ts"
import { usageOf } from "../../tenants/core/limits.ts"
import { whyNotRebuilt } from "./healthRules.ts"
import { portProblem } from "./portRules.ts"
import { keptReplicas } from "./remedies.ts"

type GroupRow = Overview["groups"][number]

export const overviewOf = (round: Round): Overview => {
  const { coordinator, cluster, plan, policy } = round
  const groups = [...cluster.groups.values()]
    .map((group) => groupRow(group, round))
    .toSorted((one, other) => (one.group < other.group ? -1 : 1))
  const byNode = Map.groupBy(
    groups.flatMap(({ replicas }) => replicas),
    ({ node }) => node
  )
  const ids = new Set([
    ...[...cluster.nodes.values()].filter(({ isListed }) => isListed).map(({ id }) => id),
    ...[...byNode.keys()].filter((id) => id !== undefined)
  ])
  const nodes = [...ids].toSorted().map((id) => {
    const node = cluster.nodes.get(id)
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
    holds: balancingHolds(cluster, policy),
    nodes,
    groups,
    moves: runningMoves(round),
    planned: plannedMoves(round),
    drops: [...plan.drops].map(([group, node]) => ({ group, node }))
  }
}

const stateOf = ({ hasTurn, isDrained, state }: NodeStatus): Overview["nodes"][number]["state"] => {
  if (hasTurn) return "restarting"
  return isDrained && state === "up" ? "draining" : state
}

/** What keeps the group from its next step. */
export const obstacleOf = (group: CoordinatedGroup): string | undefined => {
  const { progress, registered, replicas } = group
  const hold = isSuspended(registered) || groupState(group) === "unavailable" ? holdOf(group) : undefined
  if (hold !== undefined) return hold
  if (replicas.length === 0) return "no live node has a replica"
  if (progress?.failure !== undefined) return `cannot ${progress.summary}: ${progress.failure}`
  return progress?.kind === "Blocked" || progress?.kind === "Unreadable" ? progress.summary : undefined
}

/** The state that every command and the web UI show. The last reading may be older than a hold. */
export const shownState = (group: CoordinatedGroup): GroupRow["state"] => {
  if (isSuspended(group.registered)) return "unavailable"
  const state = groupState(group)
  return state === "ok" && holdOf(group) !== undefined ? "degraded" : state
}

const groupRow = (group: CoordinatedGroup, round: Round): GroupRow => {
  const { cluster, plan } = round
  const { leader, members, replicas, strays, wanted } = group
  const urlOf = (name: string) => replicas.find((replica) => replica.name === name)?.url
  const others = replicas.filter(({ name }) => !members.some((member) => member.name === name))
  const keptOf = (name: string) => keptReplicas(group).find((one) => one.name === name)?.why
  return {
    group: group.group,
    id: group.identity?.id,
    wanted,
    leader,
    profile: group.registered?.profile,
    port: group.registered?.port,
    ...usageOf(group),
    state: shownState(group),
    backup: backupStateOf(group, cluster),
    problem:
      holdOf(group) ??
      group.outage ??
      whyNotRebuilt(group, round) ??
      obstacleOf(group) ??
      (plan.stranded.has(group.group) ? noTarget : portProblem(group, round)),
    replicas: [
      ...members.map(({ health, isUp, isVoter, name, node }) => {
        const role = name === leader ? "leader" : isVoter ? "voter" : "learner"
        return { name, node, role, isUp, health, url: urlOf(name), kept: keptOf(name) } as const
      }),
      ...others.map((replica) => {
        const { isRunning, name, node, url } = replica
        const isUp = isRunning && responds(cluster.nodes.get(node))
        const row = {
          name,
          node,
          role: strays.includes(replica) ? roleOfStray(replica, group) : "new",
          isUp,
          url,
          kept: keptOf(name)
        } as const
        return reasonOf(group.states.get(name))?._tag === "voided" ? Object.assign(row, { isOld: true }) : row
      })
    ]
  }
}

/** While no replica lists the members, a replica counts as the voter that it last was. */
const roleOfStray = ({ localState, name }: CoordinatedGroup["strays"][number], { states, members }: CoordinatedGroup) =>
  members.length > 0 || isWithdrawn(localState) || isKept(states.get(name)) ? "stray" : "voter"

export const noTarget = "no other node can take a replica"
