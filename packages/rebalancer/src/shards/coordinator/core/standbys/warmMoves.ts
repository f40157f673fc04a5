/**
 * Moves a shard with state: its target loads it as a learner while the owner keeps working. `reconcileCopies.ts` has an
 * example.
 */
import type { ShardMove } from "../../../../planner/core/model/plan.ts"
import { copyState } from "../../../core/copyMessages.ts"
import { want } from "../askToRenew.ts"
import type { CoordinatorTurn } from "../coordinatorState.ts"
import { conditionOf, mayTake } from "../hostCondition.ts"
import { isRecorded } from "../hostRecord.ts"
import { mayBeginMove, stopForMove } from "../moveShards.ts"
import { type Learner, ownerOfShard, type SpaceHost } from "../space.ts"
import { copySettings, isLoadedAt, isWarmAt, stateAt, type StatefulShardSet } from "./shardSetCopies.ts"

/** Makes a host the learner of a shard, or with undefined nobody. */
export const setLearner = (
  turn: CoordinatorTurn,
  { copies }: StatefulShardSet,
  shard: number,
  learner: Learner | undefined
): void => {
  copies.isPlacementDue = true
  if (learner === undefined) return void copies.learners.delete(shard)
  copies.learners.set(shard, learner)
  want(turn, learner.host.node)
}

/**
 * Whether the picture is complete enough for moves that can wait. A move that a later plan takes back would cost a
 * load.
 */
export const mayBalance = ({ copies, unowned }: StatefulShardSet): boolean => copies.isInformed && unowned === 0

/** Turns the queued moves into learners. */
export const enlistLearners = (turn: CoordinatorTurn, space: StatefulShardSet): void => {
  for (const move of space.queue.splice(0).toReversed()) enlist(turn, space, move)
}

const enlist = (turn: CoordinatorTurn, space: StatefulShardSet, { cause, shard, to }: ShardMove): void => {
  const host = space.plannedHosts.get(to)
  if (host === undefined || !mayTake(turn.state, host, turn.nowMillis)) return
  if (host === ownerOfShard(space, shard)) return setLearner(turn, space, shard, undefined)
  const backoffUntilMillis = backoffEndMillis(space, host)
  if (cause !== "draining" && (!mayBalance(space) || turn.nowMillis < backoffUntilMillis))
    planBy(space, backoffUntilMillis)
  else setLearner(turn, space, shard, { host, cause, sinceMillis: turn.nowMillis })
}

const planBy = ({ copies }: StatefulShardSet, millis: number): void => {
  copies.planAtMillis = Math.min(copies.planAtMillis, millis)
}

/**
 * A host whose learner timed out gets no other for `warmUp`, except in a drain. Otherwise it would be loading all the
 * time.
 */
const backoffEndMillis = (space: StatefulShardSet, host: SpaceHost): number => {
  let untilMillis = Number.NEGATIVE_INFINITY
  for (const givenUp of space.copies.givenUp.values())
    if (givenUp.host === host) untilMillis = Math.max(untilMillis, givenUp.atMillis)
  return untilMillis + copySettings(space).warmUpMillis
}

/**
 * Stops the owners whose learners are warm, and dismisses the learners that are no longer wanted or have had their
 * time.
 */
export const cutOver = (turn: CoordinatorTurn, space: StatefulShardSet): void => {
  const { nowMillis } = turn
  const { givenUp, learners } = space.copies
  const { warmUpMillis } = copySettings(space)
  // The shard backs off for longer than the host, so that the next attempt is made with another shard.
  for (const [shard, { atMillis }] of givenUp) if (nowMillis > atMillis + 2 * warmUpMillis) givenUp.delete(shard)
  for (const [shard, learner] of learners) {
    if (!isWanted(turn, space, shard, learner)) dismiss(turn, space, shard)
    else if (isRecorded(turn.state, learner.host)) advance(turn, space, { shard, learner, warmUpMillis })
  }
}

const dismiss = (turn: CoordinatorTurn, space: StatefulShardSet, shard: number): void => {
  setLearner(turn, space, shard, undefined)
  // A drain must find another target at once.
  const owner = ownerOfShard(space, shard)
  if (owner !== undefined && isDraining(turn, owner)) space.isPlanDue = true
  else planBy(space, turn.nowMillis + turn.state.timing.intervalMillis)
}

const isDraining = ({ nowMillis, state }: CoordinatorTurn, host: SpaceHost): boolean =>
  conditionOf(state, host, nowMillis) === "draining"

const isWanted = (turn: CoordinatorTurn, space: StatefulShardSet, shard: number, { cause, host }: Learner): boolean => {
  const { nowMillis, state } = turn
  const owner = ownerOfShard(space, shard)
  if (space.slots[host.slot] !== host || host.draining || isDraining(turn, host)) return false
  if (host.isBarred === true && host.probation?.trial !== shard) return false
  if (owner === undefined) return !space.copies.isInformed
  if (owner === host || space.stopping[shard] === 1) return false
  if (conditionOf(state, owner, nowMillis) !== "active") return true
  return cause === "balance" ? !state.decisions.paused : cause !== "dead" && cause !== "draining"
}

const advance = (
  turn: CoordinatorTurn,
  space: StatefulShardSet,
  { learner, shard, warmUpMillis }: { shard: number; learner: Learner; warmUpMillis: number }
): void => {
  const { nowMillis, state } = turn
  const { host } = learner
  const owner = ownerOfShard(space, shard)
  if (owner === undefined || conditionOf(state, owner, nowMillis) === "suspect") return
  const isOverdue = nowMillis - learner.sinceMillis >= warmUpMillis
  // A host without state has no copies, and loads the shard when it gets it.
  const isWarm = host.copies === undefined || isWarmAt(host, shard)
  const cause = isDraining(turn, owner) ? "draining" : learner.cause
  if (isWarm || (isOverdue && cause === "draining")) {
    if (!mayBeginMove(space) || !mayTake(state, host, nowMillis, shard)) return
    space.copies.learners.delete(shard)
    stopForMove(turn, space, { shard, owner, target: host, cause })
    if (isWarm) noteProgress(space, host, nowMillis)
    else space.copies.givenUp.set(shard, { host, atMillis: nowMillis, isDrain: true })
  } else if (isOverdue) {
    space.copies.givenUp.set(shard, {
      host,
      atMillis: nowMillis,
      isDrain: false,
      wasLoaded: isLoadedAt(host, shard)
    })
    dismiss(turn, space, shard)
  }
}

/**
 * A host loads a few shards at a time. While it gets them warm, the time of those that are waiting for their turn
 * begins again.
 */
const noteProgress = ({ copies }: StatefulShardSet, host: SpaceHost, nowMillis: number): void => {
  for (const [shard, learner] of copies.learners) {
    const state = stateAt(host, shard)
    if (learner.host === host && (state === copyState.none || state === copyState.loading))
      learner.sinceMillis = nowMillis
  }
}
