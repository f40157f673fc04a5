/**
 * Remembers the steps that failed, and decides what the loop backs off from. Time is counted in sweeps.
 *
 * The planner would choose the same step again after a failure. If n4 is empty because its disk is broken, it is the
 * best target for every shard, and a drain would retry there forever while n2 and n3 have room.
 *
 * One failure does not show whether the shard or the target is at fault, so it only sends the shard to the end of the
 * line. If shard 7 fails at n4 again, it avoids n4. If it fails at n3 too, the shard is the likely cause, and it waits.
 * If shard 9 also fails at n4, the node is the likely cause, and it gets nothing. A backoff doubles with each failure,
 * up to a limit, and a success ends it.
 *
 * A step that keeps failing must not hold up the steps that can succeed, and every backoff must end, because the guess
 * may be wrong.
 */
import { fewOf } from "@coterie/election/rules"

import { accepts, type ClusterSnapshot, mustBeEmptied } from "../../planner/core/model/snapshot.ts"
import { addDeferral, type Deferrals } from "./deferrals.ts"
import { isMove, keyOf, renumber, type Step, targetOf } from "./steps.ts"

/** Failures since the last success. */
interface Streak {
  readonly count: number
  readonly lastSweep: number
  readonly lastStep: Step
}

/** Changed in place. */
export interface Failures {
  sweep: number
  /** The nodes that were dead or draining in the last sweep. */
  leaving: ReadonlySet<string>
  /** The oldest failure first. `targets` are those that the shard has tried since its last backoff ended. */
  readonly shards: Map<number | string, Streak & { readonly targets: ReadonlyArray<string> }>
  readonly targets: Map<string, Streak & { readonly hasSeveralShards: boolean }>
  readonly deferrals: Deferrals
}

const backoffSweepsMax = 32

/** A deleted shard or node never succeeds, so its failures must expire. */
const rememberedSweeps = 1000

export const noFailures = (): Failures => ({
  sweep: 0,
  leaving: new Set(),
  shards: new Map(),
  targets: new Map(),
  deferrals: { shards: new Map(), targets: new Map() }
})

/** Whether this part of the streak's backoff is still running. A single failure causes none. */
const isWaiting = ({ count, lastSweep }: Streak, sweep: number, part = 1): boolean =>
  count > 1 && sweep - lastSweep <= part * Math.min(backoffSweepsMax, 2 ** count)

export const noteSweep = (failures: Failures): void => {
  failures.sweep += 1
  const forgetOld = <Key>(streaks: Map<Key, Pick<Streak, "lastSweep">>): void => {
    for (const [key, { lastSweep }] of streaks) if (failures.sweep - lastSweep > rememberedSweeps) streaks.delete(key)
  }
  forgetOld(failures.shards)
  forgetOld(failures.targets)
  forgetOld(failures.deferrals.shards)
}

/**
 * A failing source makes healthy targets look broken. So when another node must be emptied, all targets get a new
 * chance.
 */
export const noteLeavingNodes = (failures: Failures, { nodes }: ClusterSnapshot): void => {
  const leaving = nodes.flatMap(({ condition, id }) => (mustBeEmptied(condition) ? [id] : []))
  if (leaving.some((id) => !failures.leaving.has(id))) failures.targets.clear()
  failures.leaving = new Set(leaving)
}

export const noteSuccess = (failures: Failures, step: Step): void => {
  for (const { shards, targets } of [failures, failures.deferrals]) {
    shards.delete(keyOf(step))
    targets.delete(targetOf(step) ?? "")
  }
}

/** The step did not finish, but causes no backoff. Its shard goes to the end of the line. */
export const noteDeferral = ({ deferrals, shards, sweep }: Failures, step: Step, startedIn: number): void => {
  addDeferral(deferrals, step, startedIn, sweep)
  const streak = shards.get(keyOf(step)) ?? { count: 0, lastSweep: sweep, lastStep: step, targets: [] }
  shards.delete(keyOf(step))
  shards.set(keyOf(step), streak)
}

/** `startedIn` is the sweep that started the step. */
export const noteFailure = (failures: Failures, step: Step, startedIn: number): void => {
  const { shards, sweep } = failures
  const before = shards.get(keyOf(step))
  const target = targetOf(step)
  const tried = before !== undefined && isWaiting(before, startedIn) ? before.targets : []
  shards.delete(keyOf(step))
  shards.set(keyOf(step), {
    count: (before?.count ?? 0) + 1,
    lastSweep: sweep,
    lastStep: step,
    targets: target === undefined ? [] : [...tried, target]
  })
  // A shard that has just failed elsewhere says nothing about this target. Nor does one that keeps failing, or it could shut the others out for good.
  if (target !== undefined && targetOf(before?.lastStep ?? step) === target && (before?.count ?? 0) < 2)
    blameTarget(failures, target, step, startedIn)
}

const blameTarget = ({ sweep, targets }: Failures, target: string, step: Step, startedIn: number): void => {
  const { count = 0, hasSeveralShards = false, lastStep = step, lastSweep = -1 } = targets.get(target) ?? {}
  targets.set(target, {
    // Steps that ran at the same time count once.
    count: startedIn > lastSweep ? count + 1 : count,
    lastSweep: startedIn > lastSweep ? sweep : lastSweep,
    lastStep: step,
    hasSeveralShards: hasSeveralShards || keyOf(lastStep) !== keyOf(step)
  })
}

/**
 * Whether a shard whose step has failed stays at the front of the line, because a leaving node still leads it. Behind
 * the copies, its handover could wait for hours. A handover that keeps failing stays there only while a copy is
 * running, so that it cannot starve the copies.
 */
const keepsItsTurn = (
  failures: Failures,
  step: Step,
  { nodes, shards }: ClusterSnapshot,
  isCopying: boolean
): boolean => {
  const [leader, ...followers] = Array.from(
    shards.replicas.subarray(step.shard * shards.copies, (step.shard + 1) * shards.copies),
    (node) => nodes[node]
  )
  if (leader === undefined || !mustBeEmptied(leader.condition)) return false
  if (!followers.some((node) => node !== undefined && accepts(node.condition))) return false
  const tries = [failures, failures.deferrals].map((streaks) => streaks.shards.get(keyOf(step))?.count ?? 0)
  if (Math.max(...tries) < 2) return true
  // A move off another node had nothing to do with the drain.
  return isMove(step) && (!failures.leaving.has(step.source) || (step.kind === "leader" && isCopying))
}

/** What the planner must know about the failures, by the snapshot's shard ids. */
export const failuresIn = (
  failures: Failures,
  snapshot: ClusterSnapshot,
  running: ReadonlyArray<Step>
): Pick<ClusterSnapshot, "backoff" | "failed"> => {
  const lastSteps = renumber(
    Array.from(failures.shards.values(), ({ lastStep }) => lastStep),
    snapshot
  )
  const shards = lastSteps.flatMap((step): NonNullable<ClusterSnapshot["backoff"]>["shards"] => {
    const { shard } = step
    const streak = failures.shards.get(keyOf(step))
    if (streak === undefined || !isWaiting(streak, failures.sweep)) return []
    // The second half of the backoff is for the targets that the shard has not tried.
    const { targets } = streak
    return [targets.length !== 1 && isWaiting(streak, failures.sweep, 1 / 2) ? { shard } : { shard, targets }]
  })
  const nodes = failingTargets(failures, snapshot)
  const isCopying = running.some(({ kind }) => kind === "replica" || kind === "add")
  return {
    failed: lastSteps.filter((step) => !keepsItsTurn(failures, step, snapshot, isCopying)).map(({ shard }) => shard),
    ...(nodes.length + shards.length > 0 && { backoff: { nodes, shards } })
  }
}

/** If every node fails, the fault is elsewhere, and the shards that can move must still have a target. */
const failingTargets = ({ sweep, targets }: Failures, { nodes }: ClusterSnapshot): ReadonlyArray<string> => {
  const active = nodes.flatMap(({ condition, id }) => (accepts(condition) ? [id] : []))
  const failing = active.filter((id) => {
    const streak = targets.get(id)
    return streak !== undefined && streak.hasSeveralShards && isWaiting(streak, sweep)
  })
  return failing.length < active.length ? failing : []
}

/** Says what the loop is backing off from; undefined if there is nothing. */
export const sayBackoff = ({ backoff, shards: { names } }: ClusterSnapshot): string | undefined =>
  backoff &&
  `after repeated failures, the loop is backing off from ${fewOf([
    ...backoff.nodes.map((node) => `node ${node}`),
    ...backoff.shards.map(({ shard }) => `shard ${names?.[shard] ?? shard}`)
  ])}`
