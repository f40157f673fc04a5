/** Decides which groups take a step now, and which planned moves may begin. */
import { fewOf } from "@coterie/election/rules"

import { isSuspended } from "../../model/core/groupSettings.ts"
import { type CoordinatedGroup, sourceOf, workingVoters } from "../../state/core/groupStatus.ts"
import { isStalled } from "./filters.ts"
import type { ClusterStatus, PlannedMove, Policy, ReplicaPlan } from "./Round.ts"

/** One step to take. Without `mayAct`, it only reads the group. */
export interface Task {
  readonly group: string
  readonly wanted: number
  readonly mayAct: boolean
  readonly planned?: PlannedMove | undefined
  readonly drop?: string | undefined
}

/** Steps that run at a time. Most of a step is waiting for the engine. */
const stepsMax = 32

/**
 * The groups with the fewest working voters come first, and balancing comes last. `busy` are the groups whose step is
 * running.
 */
export const selectTasks = (
  cluster: ClusterStatus,
  plan: ReplicaPlan,
  policy: Policy,
  { busy, now }: { readonly busy: ReadonlySet<string>; readonly now: number }
): ReadonlyArray<Task> => {
  const isBalancingHeld = balancingHolds(cluster, policy).length > 0
  const slots = makeSlots(cluster, policy.movesPerNode)
  const urgency = (group: CoordinatedGroup) =>
    workingVoters(group) - (group.wanted ?? 0) + (isOptional(plan.moves.get(group.group), plan) ? 0.5 : 0)
  const candidates = [...cluster.groups.values()]
    .filter(({ group, registered }) => !busy.has(group) && !isSuspended(registered))
    .filter(({ replicas, progress }) => replicas.length > 0 || progress !== undefined)
    .filter(({ group, isSettled, progress }) => !isSettled || progress !== undefined || plan.moves.has(group))
    .toSorted((one, other) => urgency(one) - urgency(other))
  const admit = (move: PlannedMove | undefined) =>
    move !== undefined && !(isOptional(move, plan) && isBalancingHeld) && slots.take(move) ? move : undefined
  const taskFor = (candidate: CoordinatedGroup): Task | undefined => {
    const { group, isSettled, progress, wanted } = candidate
    if (wanted === undefined) return undefined
    const mayAct = mayActIn(candidate, cluster, policy)
    const isDue = progress === undefined ? !isSettled : now >= progress.dueAt
    if (!mayAct || isRestarting(candidate, cluster) || (!isDue && progress?.hadPlan === true))
      return isDue ? { group, wanted, mayAct } : undefined
    const planned = admit(plan.moves.get(group))
    const drop = plan.drops.get(group)
    return isDue || (planned ?? drop) !== undefined ? { group, wanted, mayAct, planned, drop } : undefined
  }
  const tasks: Array<Task> = []
  for (const candidate of candidates) {
    const task = busy.size + tasks.length < stepsMax ? taskFor(candidate) : undefined
    if (task !== undefined) tasks.push(task)
  }
  return tasks
}

/** A move off a nearly full disk has the cause `balance` too, but cannot wait. */
const isOptional = (move: PlannedMove | undefined, { shed }: ReplicaPlan) =>
  (move?.cause === "balance" || move?.cause === "zone") && shed?.has(move.group) !== true

const isRestarting = ({ voters }: CoordinatedGroup, { nodes }: ClusterStatus) =>
  voters.some(({ node = "" }) => nodes.get(node)?.hasTurn === true)

/** During a pause, only a drain goes on. Nothing goes on in a suspended group, so its unfinished move holds nothing up. */
export const mayActIn = (
  group: CoordinatedGroup,
  cluster: ClusterStatus,
  { isPaused, mode, unreadable }: Policy
): boolean => {
  if (unreadable !== undefined || isSuspended(group.registered)) return false
  if (mode === "advise" || !isPaused) return mode === "act"
  const nodes = [
    ...[...group.members, ...group.replicas].map(({ node }) => node),
    ...group.intents.map((intent) => sourceOf(intent, cluster))
  ]
  return nodes.some((node = "") => cluster.nodes.get(node)?.isDrained === true)
}

/** Why no balancing move begins now, a sentence each. */
export const balancingHolds = ({ nodes }: ClusterStatus, policy: Policy): ReadonlyArray<string> => {
  const all = [...nodes.values()]
  const busy = all.filter(({ cpu = 0 }) => cpu > policy.backpressureCpu).map(({ id }) => id)
  const restarting = all.filter(({ hasTurn }) => hasTurn).map(({ id }) => id)
  const limit = Math.round(policy.backpressureCpu * 100)
  return [
    ...(policy.unreadable === undefined ? [] : [`no replica moves, because ${policy.unreadable}`]),
    ...(policy.isPaused ? ["paused: only drains go on until coterie resume"] : []),
    ...(busy.length > 0 ? [`balancing is waiting: the CPU of ${fewOf(busy)} is above ${limit}%`] : []),
    ...(restarting.length > 0 ? [`balancing is waiting for the restart of ${fewOf(restarting)}`] : [])
  ]
}

const endsOf = ({ cause, from, to }: PlannedMove) => (from === undefined || cause === "dead" ? [to] : [from, to])

/** By default, a node has two slots. A group of this size fills one, and a smaller group its share of one. */
const defaultSlots = 2
const slotBytes = 256 * 2 ** 20

/** Even an empty replica costs a process and a dozen steps. */
const shareMin = 1 / 4

/** A directory may be much larger than the database that is copied, as with etcd's preallocated log. */
const shareOf = (group: CoordinatedGroup | undefined): number => {
  const sizes = group?.replicas.flatMap(({ databaseBytes, sizeBytes }) => databaseBytes ?? sizeBytes ?? []) ?? []
  return sizes.length === 0 ? 1 : Math.min(1, Math.max(shareMin, Math.max(...sizes) / slotBytes))
}

/** A move begins while any part of a slot is free, so that small moves cannot keep a large one waiting. */
const makeSlots = (cluster: ClusterStatus, movesPerNode: number | undefined) => {
  const limit = movesPerNode ?? defaultSlots
  const used = new Map<string, number>()
  const use = (move: PlannedMove) => {
    const share = movesPerNode === undefined ? shareOf(cluster.groups.get(move.group)) : 1
    for (const node of endsOf(move)) used.set(node, (used.get(node) ?? 0) + share)
  }
  for (const {
    group,
    moves: [move],
    progress,
    registered
  } of cluster.groups.values()) {
    const beginning = cluster.beginning.get(group)
    if (beginning !== undefined) use(beginning)
    else if (move !== undefined && !isStalled({ progress }) && !isSuspended(registered))
      use({ group, from: sourceOf(move, cluster), to: move.node, cause: move.cause })
  }
  return {
    take: (move: PlannedMove): boolean => {
      const isFree = endsOf(move).every((node) => (used.get(node) ?? 0) < limit)
      if (isFree) use(move)
      return isFree
    }
  }
}
