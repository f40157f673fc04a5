/**
 * Keeps a broken release from taking the shards. A shard that fails at its new owner, and did not at the one before,
 * goes back. That host is then on probation: it is not ready, and gets only one of those shards on trial, at growing
 * intervals, until one runs there.
 *
 * A shard that fails at two owners in a row is broken itself. It stays where it is, and counts against no host.
 */
import { copyState } from "../../core/copyMessages.ts"
import type { Renewal } from "../../core/messages.ts"
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { conditionOf, mayTake } from "./hostCondition.ts"
import { stopForMove } from "./moveShards.ts"
import { ownerOfShard, shardsOf, type Space, type SpaceHost } from "./space.ts"
import { isStateful, isWarmAt, stateAt } from "./standbys/shardSetCopies.ts"
import { setLearner } from "./standbys/warmMoves.ts"
import { isAtRest, noteHosts } from "./whenToPlan.ts"

/** A later failure is not put down to the move. */
const arrivalMillis = 60_000

/** The pause before a trial. It doubles with each trial at that host. */
const pauseMillis = { first: 5000, longest: 300_000 }

/** Takes in how the work of a host is doing. */
export const takeWork = (turn: CoordinatorTurn, space: Space, host: SpaceHost, { work }: Renewal): void => {
  host.work = work
  const runsHere = (shard: number) => isRunningAt(space, host, shard)
  // Work that was stopped no longer fails, but it has not recovered.
  if (!host.draining) for (const shard of space.failing) if (runsHere(shard)) space.failing.delete(shard)
  for (const shard of work.failing.filter(runsHere)) {
    space.failing.add(shard)
    if (space.failedBefore.has(shard)) acquit(turn, space, shard)
    else if (hasJustArrived(turn, space, shard)) blame(turn, space, host, shard)
  }
  if (hasPassedTrial(space, host)) endProbation(turn, space, host)
}

const isRunningAt = ({ owners, stopping }: Space, host: SpaceHost, shard: number): boolean =>
  owners[shard] === host.slot && stopping[shard] === 0

const hasPassedTrial = (space: Space, host: SpaceHost): boolean => {
  const { listing, probation, work } = host
  if (probation === undefined || work?.starting !== 0 || work.running === 0) return false
  return [...probation.shards].some(
    (shard) => isRunningAt(space, host, shard) && !listing.news.has(shard) && !space.failing.has(shard)
  )
}

/** A shard that an operator has pinned stays where it is. */
const hasJustArrived = ({ nowMillis, state }: CoordinatorTurn, space: Space, shard: number): boolean =>
  space.causes[shard] !== "found" &&
  space.formers[shard] !== undefined &&
  nowMillis - (space.sinceMillis[shard] ?? 0) < arrivalMillis &&
  !state.decisions.pins.some((pin) => pin.space === space.settings.name && pin.shard === shard)

const blame = (turn: CoordinatorTurn, space: Space, host: SpaceHost, shard: number): void => {
  const isNews = host.probation === undefined
  const shards = (host.probation?.shards ?? new Set<number>()).add(shard)
  host.probation = { shards, trial: undefined, trialAtMillis: turn.nowMillis + pauseOf(host) }
  if (!isNews) return
  turn.effects.push({ _tag: "Probation", space: space.settings.name, node: host.node, shard })
  noteHosts(turn, space)
}

const pauseOf = ({ trials = 0 }: SpaceHost): number => Math.min(pauseMillis.first * 2 ** trials, pauseMillis.longest)

const acquit = (turn: CoordinatorTurn, space: Space, shard: number): void => {
  for (const host of space.hosts.values())
    if (host.probation?.shards.delete(shard) === true && host.probation.shards.size === 0)
      endProbation(turn, space, host)
}

const endProbation = (turn: CoordinatorTurn, space: Space, host: SpaceHost): void => {
  host.probation = undefined
  noteHosts(turn, space)
}

/** Takes failing shards from the hosts on probation, and begins the trials that are due. */
export const superviseProbation = (turn: CoordinatorTurn, space: Space): void => {
  for (const host of space.hosts.values()) {
    const { probation } = host
    if (probation === undefined || host.isBarred !== true) continue
    const held = [...probation.shards].filter((shard) => space.owners[shard] === host.slot)
    for (const shard of held)
      if (space.failing.has(shard) && space.stopping[shard] === 0) sendBack(turn, space, host, shard)
    if (held.length === 0 && turn.nowMillis >= probation.trialAtMillis && isAtRest(space))
      beginTrial(turn, space, host, probation)
  }
}

/**
 * To a host that has proved itself, where the shard need not load, which had it before, or which is emptiest: in this
 * order.
 */
const sendBack = (turn: CoordinatorTurn, space: Space, owner: SpaceHost, shard: number): void => {
  const rankOf = (host: SpaceHost): number =>
    (host.work?.running === 0 && host.held > 0 ? 0 : 4) +
    (isWarmAt(host, shard) ? 2 : 0) +
    (host.node === space.formers[shard] ? 1 : 0)
  const [target] = [...space.hosts.values()]
    .filter((host) => mayTake(turn.state, host, turn.nowMillis))
    .toSorted((one, other) => rankOf(other) - rankOf(one) || one.held - other.held)
  if (target !== undefined) stopForMove(turn, space, { shard, owner, target, cause: "orphaned" })
}

const beginTrial = (
  turn: CoordinatorTurn,
  space: Space,
  target: SpaceHost,
  probation: NonNullable<SpaceHost["probation"]>
): void => {
  const { nowMillis, state } = turn
  const shards = [...probation.shards]
  const trials = target.trials ?? 0
  // Each in its turn, so that the same callers do not pay for every trial.
  const shard = shards[trials % shards.length] ?? 0
  const owner = ownerOfShard(space, shard)
  if (owner === undefined || [owner, target].some((host) => conditionOf(state, host, nowMillis) !== "active")) return
  target.trials = trials + 1
  probation.trial = shard
  probation.trialAtMillis = nowMillis + pauseOf(target)
  if (isStateful(space)) setLearner(turn, space, shard, { host: target, cause: "balance", sinceMillis: nowMillis })
  else stopForMove(turn, space, { shard, owner, target, cause: "balance" })
}

/** Whether a rollout may trust the host: each of its shards has had its first try, and it is not failing. */
export const hasProvedItself = (space: Space, host: SpaceHost): boolean =>
  host.work !== undefined &&
  host.listing.news.size === 0 &&
  host.work.starting <= countUnloadable(space, host) &&
  !isFailing(space, host)

/**
 * Whether shards fail because of the host: it is on probation, or it runs no shard and its failures cannot be the
 * shards' own.
 */
export const isFailing = (space: Space, host: SpaceHost): boolean => {
  const { probation, work } = host
  if (probation !== undefined) return true
  if (work === undefined || work.running > 0) return false
  const givenUp = [...(space.copies?.givenUp.values() ?? [])].filter((move) => move.host === host)
  const cannotLoad = givenUp.length > 0 && !givenUp.some(({ wasLoaded }) => wasLoaded === true)
  const unexplained = work.failing.filter((shard) => !space.failedBefore.has(shard)).length
  return cannotLoad || countUnloadable(space, host) + unexplained > 1
}

const countUnloadable = (space: Space, host: SpaceHost): number =>
  host.copies === undefined
    ? 0
    : shardsOf(space, host).filter((shard) => stateAt(host, shard) === copyState.failing).length
