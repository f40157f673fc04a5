/**
 * When the planner runs: after hosts have joined, left or changed, until nothing is left to move, and periodically if
 * loads are measured.
 */
import type { ExplainedPlan, Plan } from "../../../planner/core/model/plan.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorTurn } from "./coordinatorState.ts"
import { conditionOf, mayTake } from "./hostCondition.ts"
import { runsShards, takeSnapshot } from "./placeShards.ts"
import { clearTarget, type Space } from "./space.ts"

/** How long the first plan of a space waits for hosts, in intervals, so that the first host does not get everything. */
const intervalsToSettle = 2

/** How long it waits when the space says how many to expect, in intervals. */
const intervalsToExpect = 10

/** How often plans follow new loads, in intervals. */
const intervalsBetweenLoads = 10

/**
 * A planner with a memory lets shards rest that have just moved, and counts in plans. After a change it is asked so
 * often, once per interval, while it says that there is more to come.
 */
const roundsAfterChange = 12

/** Looks whether hosts came, went or changed. Who can no longer take shards is no longer to get any. */
export const noteHosts = (turn: CoordinatorTurn, space: Space): void => {
  const { nowMillis, state } = turn
  let seen = ""
  space.hasTakers = false
  const hasSoundTaker = [...space.hosts.values()].some(
    (host) => host.probation === undefined && runsShards(host) && conditionOf(state, host, nowMillis) === "active"
  )
  for (const host of space.hosts.values()) {
    const condition = conditionOf(state, host, nowMillis)
    host.isBarred = host.probation !== undefined && hasSoundTaker
    seen += `${host.run} ${condition} ${host.capacity} ${host.isBarred}\n`
    if (mayTake(state, host, nowMillis)) space.hasTakers = true
    else
      for (const shard of host.incoming.keys()) if (!mayTake(state, host, nowMillis, shard)) clearTarget(space, shard)
  }
  if (seen === space.hostsSeen) return
  space.hostsSeen = seen
  space.isPlanDue = true
  // Those that stop wait for somebody to take their shards: they need not once all stop.
  if (!space.hasTakers) for (const host of space.hosts.values()) if (host.draining) want(turn, host.node)
}

/** Asks for a plan when one is due. */
export const requestPlan = (turn: CoordinatorTurn, space: Space): void => {
  const { effects, nowMillis, state } = turn
  if (space.isPlanning || !hasSettled(state, space, nowMillis)) return
  if (space.isPlanDue) space.roundsLeft = roundsAfterChange
  else if (isMoving(space) || !isNextRoundDue(state, space, nowMillis)) return
  space.isPlanDue = false
  space.isUnfinished = false
  space.hasMoreToCome = false
  space.isPlanning = true
  space.plannedAtMillis = nowMillis
  effects.push({ _tag: "Plan", space: space.settings.name, snapshot: takeSnapshot(turn, space) })
  if (hasWaitedForFinalizers(space, nowMillis)) space.heldUpUntilMillis = undefined
}

const hasWaitedForFinalizers = ({ heldUpUntilMillis = Infinity }: Space, nowMillis: number): boolean =>
  nowMillis >= heldUpUntilMillis

const isNextRoundDue = ({ timing }: CoordinatorState, space: Space, nowMillis: number): boolean => {
  const waited = (nowMillis - space.plannedAtMillis) / timing.intervalMillis
  return (
    space.isUnfinished ||
    hasWaitedForFinalizers(space, nowMillis) ||
    (space.hasMoreToCome && waited >= 1) ||
    (space.loads.isNew && waited >= intervalsBetweenLoads)
  )
}

/** Notes whether the planner would move more if it were asked again. */
export const noteRest = (space: Space, plan: Plan | ExplainedPlan): void => {
  if (space.roundsLeft === 0 || !("hot" in plan)) return
  space.hasMoreToCome = plan.hot.some(({ reason: { _tag } }) => _tag === "shardsRest" || _tag === "laterPlan")
  if (space.hasMoreToCome) space.roundsLeft--
}

const isMoving = ({ copies, moving, queue, targeted }: Space): boolean =>
  queue.length + moving.size + targeted + (copies?.learners.size ?? 0) > 0

/** Whether every shard has an owner or is held back, none is on the move, and no plan is due. */
export const isAtRest = (space: Space): boolean =>
  space.unowned === space.heldBack.size &&
  !isMoving(space) &&
  !space.isPlanDue &&
  !space.isPlanning &&
  !space.isUnfinished &&
  space.copies?.isPlacementDue !== true

const hasSettled = (state: CoordinatorState, space: Space, nowMillis: number): boolean => {
  if (space.hasResumed === true) return true
  const { expect } = space.settings
  const waited = (nowMillis - space.beganAtMillis) / state.timing.intervalMillis
  const hasWaited = waited >= intervalsToSettle || expectsNoMore(state, space)
  // `expect` is for the first placement. A later coordinator may have taken over from a host that is dead.
  if (expect === undefined || (space.isEstablished && hasWaited)) return hasWaited
  return waited >= intervalsToExpect || [...space.hosts.values()].filter(runsShards).length >= expect
}

/** Whether all hosts of the previous coordinator have reported or died, or this process is the only one. */
const expectsNoMore = (
  { isLocal, members, record, unreportedAreFreeAtMillis }: CoordinatorState,
  space: Space
): boolean =>
  (record.accountedAtMillis !== undefined && record.wasRunning && space.beganAtMillis < unreportedAreFreeAtMillis) ||
  (isLocal && members.size === 1 && space.hasTakers)
