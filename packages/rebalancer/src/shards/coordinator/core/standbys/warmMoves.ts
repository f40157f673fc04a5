/**
 * Moves a shard with state: its target loads it as a learner while the owner keeps working. `reconcileCopies.ts` has an
 * example.
 */
import type { ShardMove } from "../../../../planner/core/model/plan.ts"
import { copyState } from "../../../core/copyMessages.ts"
import { want } from "../askToRenew.ts"
import type { CoordinatorStep } from "../coordinatorState.ts"
import { conditionOf, mayTake } from "../hostCondition.ts"
import { isRecorded } from "../hostRecord.ts"
import { type Learner, ownerOfShard, type KindHost } from "../kindState.ts"
import { mayBeginMove, stopForMove } from "../moveShards.ts"
import { copySettings, isLoadedAt, isWarmAt, stateAt, type StatefulKind } from "./kindCopies.ts"

/** Makes a host the learner of a shard, or with undefined nobody. */
export const setLearner = (
  step: CoordinatorStep,
  { copies }: StatefulKind,
  shard: number,
  learner: Learner | undefined
): void => {
  copies.isPlacementDue = true
  if (learner === undefined) return void copies.learners.delete(shard)
  copies.learners.set(shard, learner)
  want(step, learner.host.node)
}

/**
 * Whether the picture is complete enough for moves that can wait. A move that a later plan takes back would cost a
 * load.
 */
export const mayBalance = ({ copies, unowned }: StatefulKind): boolean => copies.isInformed && unowned === 0

/** Turns the queued moves into learners. */
export const enlistLearners = (step: CoordinatorStep, kind: StatefulKind): void => {
  for (const move of kind.queue.splice(0).toReversed()) enlist(step, kind, move)
}

const enlist = (step: CoordinatorStep, kind: StatefulKind, { cause, shard, to }: ShardMove): void => {
  const host = kind.plannedHosts.get(to)
  if (host === undefined || !mayTake(step.state, host, step.nowMillis)) return
  if (host === ownerOfShard(kind, shard)) return setLearner(step, kind, shard, undefined)
  const backoffUntilMillis = backoffEndMillis(kind, host)
  if (cause !== "draining" && (!mayBalance(kind) || step.nowMillis < backoffUntilMillis))
    planBy(kind, backoffUntilMillis)
  else setLearner(step, kind, shard, { host, cause, sinceMillis: step.nowMillis })
}

const planBy = ({ copies }: StatefulKind, millis: number): void => {
  copies.planAtMillis = Math.min(copies.planAtMillis, millis)
}

/**
 * A host whose learner timed out gets no other for `warmUp`, except in a drain. Otherwise it would be loading all the
 * time.
 */
const backoffEndMillis = (kind: StatefulKind, host: KindHost): number => {
  let untilMillis = Number.NEGATIVE_INFINITY
  for (const givenUp of kind.copies.givenUp.values())
    if (givenUp.host === host) untilMillis = Math.max(untilMillis, givenUp.atMillis)
  return untilMillis + copySettings(kind).warmUpMillis
}

/**
 * Stops the owners whose learners are warm, and dismisses the learners that are no longer wanted or have had their
 * time.
 */
export const cutOver = (step: CoordinatorStep, kind: StatefulKind): void => {
  const { nowMillis } = step
  const { givenUp, learners } = kind.copies
  const { warmUpMillis } = copySettings(kind)
  // The shard backs off for longer than the host, so that the next attempt is made with another shard.
  for (const [shard, { atMillis }] of givenUp) if (nowMillis > atMillis + 2 * warmUpMillis) givenUp.delete(shard)
  for (const [shard, learner] of learners) {
    if (!isWanted(step, kind, shard, learner)) dismiss(step, kind, shard)
    else if (isRecorded(step.state, learner.host)) advance(step, kind, { shard, learner, warmUpMillis })
  }
}

const dismiss = (step: CoordinatorStep, kind: StatefulKind, shard: number): void => {
  setLearner(step, kind, shard, undefined)
  // A drain must find another target at once.
  const owner = ownerOfShard(kind, shard)
  if (owner !== undefined && isDraining(step, owner)) kind.isPlanDue = true
  else planBy(kind, step.nowMillis + step.state.timing.intervalMillis)
}

const isDraining = ({ nowMillis, state }: CoordinatorStep, host: KindHost): boolean =>
  conditionOf(state, host, nowMillis) === "draining"

const isWanted = (step: CoordinatorStep, kind: StatefulKind, shard: number, { cause, host }: Learner): boolean => {
  const { nowMillis, state } = step
  const owner = ownerOfShard(kind, shard)
  if (kind.slots[host.slot] !== host || host.draining || isDraining(step, host)) return false
  if (host.isBarred === true && host.probation?.trial !== shard) return false
  if (owner === undefined) return !kind.copies.isInformed
  if (owner === host || kind.stopping[shard] === 1) return false
  if (conditionOf(state, owner, nowMillis) !== "active") return true
  return cause === "balance" ? !state.decisions.paused : cause !== "dead" && cause !== "draining"
}

const advance = (
  step: CoordinatorStep,
  kind: StatefulKind,
  { learner, shard, warmUpMillis }: { shard: number; learner: Learner; warmUpMillis: number }
): void => {
  const { nowMillis, state } = step
  const { host } = learner
  const owner = ownerOfShard(kind, shard)
  if (owner === undefined || conditionOf(state, owner, nowMillis) === "suspect") return
  const isOverdue = nowMillis - learner.sinceMillis >= warmUpMillis
  // A host without state has no copies, and loads the shard when it gets it.
  const isWarm = host.copies === undefined || isWarmAt(host, shard)
  const cause = isDraining(step, owner) ? "draining" : learner.cause
  if (isWarm || (isOverdue && cause === "draining")) {
    if (!mayBeginMove(kind) || !mayTake(state, host, nowMillis, shard)) return
    kind.copies.learners.delete(shard)
    stopForMove(step, kind, { shard, owner, target: host, cause })
    if (isWarm) noteProgress(kind, host, nowMillis)
    else kind.copies.givenUp.set(shard, { host, atMillis: nowMillis, isDrain: true })
  } else if (isOverdue) {
    kind.copies.givenUp.set(shard, {
      host,
      atMillis: nowMillis,
      isDrain: false,
      wasLoaded: isLoadedAt(host, shard)
    })
    dismiss(step, kind, shard)
  }
}

/**
 * A host loads a few shards at a time. While it gets them warm, the time of those that are waiting for their turn
 * begins again.
 */
const noteProgress = ({ copies }: StatefulKind, host: KindHost, nowMillis: number): void => {
  for (const [shard, learner] of copies.learners) {
    const state = stateAt(host, shard)
    if (learner.host === host && (state === copyState.none || state === copyState.loading))
      learner.sinceMillis = nowMillis
  }
}
