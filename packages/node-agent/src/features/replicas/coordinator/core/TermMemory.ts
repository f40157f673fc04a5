/**
 * What a coordinator remembers between its rounds, and how rounds and steps change that. `coordinate.ts` explains the
 * round.
 */
import { nodeOfReplica } from "@coterie/rebalancer/replicas"

import { shortDuration } from "../../../../core/shortDuration.ts"
import type { GroupIdentity } from "../../model/records.ts"
import type { PlannedMove, Round } from "../../scheduler/core/Round.ts"
import { isDefragmenting } from "../../scheduler/core/selectReclaims.ts"
import { selectTasks, type Task } from "../../scheduler/core/selectTasks.ts"
import { type Bootstrap, isBootstrapping } from "../../state/core/ClusterState.ts"
import {
  afterStep,
  type Backoff,
  blamedReplicas,
  type GroupProgress,
  isCopying,
  timeoutFactorAfter,
  type ProgressLimits,
  type UnreachableVoters,
  type StepResult
} from "../../state/core/GroupProgress.ts"

export interface TermMemory {
  hasAskedAll: boolean
  readonly progressByGroup: Map<string, GroupProgress>
  /** By group. Only this outlasts the term. */
  readonly unreachableVoters: Map<string, UnreachableVoters>
  readonly backoffs: Map<string, Backoff>
  /** For the groups whose last copy was given up, the multiple of `giveUpAfter` that the next one gets. */
  readonly timeoutFactors: Map<string, number>
  readonly identities: Map<string, GroupIdentity>
  readonly bootstraps: Map<string, Bootstrap>
  /** Every node that membership has listed, here or at another agent. */
  readonly earlier: Set<string>
  /** The groups whose step is running, and the moves that those steps begin. */
  readonly busy: Set<string>
  readonly beginning: Map<string, PlannedMove>
  readonly refusedRebuilds: Map<string, string>
}

export const newMemory = (unreachableVoters: TermMemory["unreachableVoters"]): TermMemory => ({
  hasAskedAll: false,
  unreachableVoters,
  progressByGroup: new Map(),
  backoffs: new Map(),
  timeoutFactors: new Map(),
  identities: new Map(),
  bootstraps: new Map(),
  earlier: new Set(),
  busy: new Set(),
  beginning: new Map(),
  refusedRebuilds: new Map()
})

/** A group is read no more once the reports show what its last reading did. Returns the groups that were forgotten. */
export const forgetSettled = ({ now, cluster }: Round, { busy, progressByGroup }: TermMemory): ReadonlySet<string> => {
  const forgotten = new Set<string>()
  for (const [name, { dueAt, hadPlan, kind }] of progressByGroup) {
    const group = cluster.groups.get(name)
    const isAtRest = group?.isSettled === true && kind === "Rest" && (!hadPlan || now >= dueAt)
    if (!busy.has(name) && (isAtRest || group?.wanted === undefined)) forgotten.add(name)
  }
  for (const name of forgotten) progressByGroup.delete(name)
  return forgotten
}

/** Chooses the steps of this round, and marks their groups as busy. */
export const claimTasks = (
  { cluster, now, plan, policy }: Round,
  { beginning, busy }: TermMemory,
  skipped: ReadonlySet<string>
): ReadonlyArray<Task> => {
  const tasks = selectTasks(cluster, plan, policy, { busy, now }).filter(
    ({ group }) => !skipped.has(group) && !isBootstrapping(group, cluster) && !isDefragmenting(group, cluster)
  )
  for (const { group, planned } of tasks) {
    busy.add(group)
    if (planned !== undefined) beginning.set(group, planned)
  }
  return tasks
}

/** Returns the nodes to avoid, because a move to them was just given up. */
export const rememberStep = (
  { timeoutFactors, progressByGroup, unreachableVoters }: TermMemory,
  group: string,
  result: StepResult,
  usual: ProgressLimits
): ReadonlyArray<{ readonly node: string; readonly problem: string }> => {
  const before = progressByGroup.get(group)
  const factor = timeoutFactors.get(group) ?? 1
  const giveUpMillis = factor * usual.giveUpMillis
  const progress = afterStep(before, result, { ...usual, giveUpMillis }, unreachableVoters.get(group))
  const next = timeoutFactorAfter(factor, before, progress)
  if (next > 1) timeoutFactors.set(group, next)
  else timeoutFactors.delete(group)
  progressByGroup.set(group, progress)
  if (progress.unreachableSince.size > 0) unreachableVoters.set(group, progress)
  else unreachableVoters.delete(group)
  return blamedReplicas(before, progress).map((name) => {
    const givenUp = `the move of ${group} was given up at "${result.summary}"`
    const cause = result.replicas.find((replica) => replica.name === name)?.problem
    const slow = `, after ${shortDuration(giveUpMillis)} without progress; the next attempt gets ${shortDuration(next * usual.giveUpMillis)}, and a slow copy may need a higher replicas.giveUpAfter`
    const why = cause === undefined ? (isCopying(progress.step) ? slow : "") : `: ${cause}`
    return { node: nodeOfReplica(name, new Set()) ?? name, problem: `${givenUp}${why}` }
  })
}

/** A step that is overdue waits for a running one, whose end wakes the loop. */
export const untilDue = ({ busy, progressByGroup }: TermMemory, now: number): number =>
  [...progressByGroup].reduce(
    (least, [group, { dueAt }]) => (busy.has(group) || dueAt <= now ? least : Math.min(least, dueAt - now)),
    Infinity
  )
