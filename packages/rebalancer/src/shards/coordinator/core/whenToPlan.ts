/**
 * When the planner runs: after hosts have joined, left or changed, until nothing is left to move, and periodically if
 * loads are measured.
 */
import type { ExplainedPlan, Plan } from "../../../planner/core/model/plan.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorStep } from "./coordinatorState.ts"
import { conditionOf, mayTake } from "./hostCondition.ts"
import { clearTarget, type KindState } from "./kindState.ts"
import { runsShards, takeSnapshot } from "./placeShards.ts"

/** How long the first plan of a kind waits for hosts, in intervals, so that the first host does not get everything. */
const intervalsToSettle = 2

/** How long it waits when the kind says how many to expect, in intervals. */
const intervalsToExpect = 10

/** How often plans follow new loads, in intervals. */
const intervalsBetweenLoads = 10

/**
 * A planner with a memory lets shards rest that have just moved, and counts in plans. After a change it is asked so
 * often, once per interval, while it says that there is more to come.
 */
const roundsAfterChange = 12

/** Checks whether hosts came, went or changed. A host that can no longer take shards stops being a target. */
export const noteHosts = (step: CoordinatorStep, kind: KindState): void => {
  const { nowMillis, state } = step
  let seen = ""
  kind.hasTakers = false
  const hasSoundTaker = [...kind.hosts.values()].some(
    (host) => host.probation === undefined && runsShards(host) && conditionOf(state, host, nowMillis) === "active"
  )
  for (const host of kind.hosts.values()) {
    const condition = conditionOf(state, host, nowMillis)
    host.isBarred = host.probation !== undefined && hasSoundTaker
    seen += `${host.run} ${condition} ${host.capacity} ${host.isBarred}\n`
    if (mayTake(state, host, nowMillis)) kind.hasTakers = true
    else for (const shard of host.incoming.keys()) if (!mayTake(state, host, nowMillis, shard)) clearTarget(kind, shard)
  }
  if (seen === kind.hostsSeen) return
  kind.hostsSeen = seen
  kind.isPlanDue = true
  // Those that stop wait for somebody to take their shards: they need not once all stop.
  if (!kind.hasTakers) for (const host of kind.hosts.values()) if (host.draining) want(step, host.node)
}

/** Asks for a plan when one is due. */
export const requestPlan = (step: CoordinatorStep, kind: KindState): void => {
  const { effects, nowMillis, state } = step
  if (kind.isPlanning || !hasSettled(state, kind, nowMillis)) return
  if (kind.isPlanDue) kind.roundsLeft = roundsAfterChange
  else if (isMoving(kind) || !isNextRoundDue(state, kind, nowMillis)) return
  kind.isPlanDue = false
  kind.isUnfinished = false
  kind.hasMoreToCome = false
  kind.isPlanning = true
  kind.plannedAtMillis = nowMillis
  effects.push({ _tag: "Plan", space: kind.settings.name, snapshot: takeSnapshot(step, kind) })
  if (hasWaitedForFinalizers(kind, nowMillis)) kind.heldUpUntilMillis = undefined
}

const hasWaitedForFinalizers = ({ heldUpUntilMillis = Infinity }: KindState, nowMillis: number): boolean =>
  nowMillis >= heldUpUntilMillis

const isNextRoundDue = ({ timing }: CoordinatorState, kind: KindState, nowMillis: number): boolean => {
  const waited = (nowMillis - kind.plannedAtMillis) / timing.intervalMillis
  return (
    kind.isUnfinished ||
    hasWaitedForFinalizers(kind, nowMillis) ||
    (kind.hasMoreToCome && waited >= 1) ||
    (kind.loads.isNew && waited >= intervalsBetweenLoads)
  )
}

/** Notes whether the planner would move more if it were asked again. */
export const noteRest = (kind: KindState, plan: Plan | ExplainedPlan): void => {
  if (kind.roundsLeft === 0 || !("hot" in plan)) return
  kind.hasMoreToCome = plan.hot.some(({ reason: { _tag } }) => _tag === "shardsRest" || _tag === "laterPlan")
  if (kind.hasMoreToCome) kind.roundsLeft--
}

const isMoving = ({ copies, moving, queue, targeted }: KindState): boolean =>
  queue.length + moving.size + targeted + (copies?.learners.size ?? 0) > 0

/** Whether every shard has an owner or is held back, none is on the move, and no plan is due. */
export const isAtRest = (kind: KindState): boolean =>
  kind.unowned === kind.heldBack.size &&
  !isMoving(kind) &&
  !kind.isPlanDue &&
  !kind.isPlanning &&
  !kind.isUnfinished &&
  kind.copies?.isPlacementDue !== true

const hasSettled = (state: CoordinatorState, kind: KindState, nowMillis: number): boolean => {
  if (kind.hasResumed === true) return true
  const { expect } = kind.settings
  const waited = (nowMillis - kind.beganAtMillis) / state.timing.intervalMillis
  const hasWaited = waited >= intervalsToSettle || expectsNoMore(state, kind)
  // `expect` is for the first placement. A later coordinator may have taken over from a host that is dead.
  if (expect === undefined || (kind.isEstablished && hasWaited)) return hasWaited
  return waited >= intervalsToExpect || [...kind.hosts.values()].filter(runsShards).length >= expect
}

/** Whether all hosts of the previous coordinator have reported or died, or this process is the only one. */
const expectsNoMore = (
  { isLocal, members, record, unreportedAreFreeAtMillis }: CoordinatorState,
  kind: KindState
): boolean =>
  (record.accountedAtMillis !== undefined && record.wasRunning && kind.beganAtMillis < unreportedAreFreeAtMillis) ||
  (isLocal && members.size === 1 && kind.hasTakers)
