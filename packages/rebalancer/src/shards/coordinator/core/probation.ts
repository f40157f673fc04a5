/**
 * Keeps a broken release from taking the shards. A shard that fails at its new owner, and did not at the one before,
 * goes back. That host is then on probation: it is not ready, and gets only one of those shards on trial, at growing
 * intervals, until one runs there.
 *
 * A shard that fails at two owners in a row is broken itself. It stays where it is, and counts against no host.
 */
import { copyState } from "../../core/copyMessages.ts"
import type { Renewal } from "../../core/messages.ts"
import type { CoordinatorStep } from "./coordinatorState.ts"
import { conditionOf, mayTake } from "./hostCondition.ts"
import { ownerOfShard, shardsOf, type KindState, type KindHost } from "./kindState.ts"
import { stopForMove } from "./moveShards.ts"
import { isStateful, isWarmAt, stateAt } from "./standbys/kindCopies.ts"
import { setLearner } from "./standbys/warmMoves.ts"
import { isAtRest, noteHosts } from "./whenToPlan.ts"

/** A later failure is not put down to the move. */
const arrivalMillis = 60_000

/** The pause before a trial. It doubles with each trial at that host. */
const pauseMillis = { first: 5000, longest: 300_000 }

/** Takes in how the work of a host is doing. */
export const takeWork = (step: CoordinatorStep, kind: KindState, host: KindHost, { work }: Renewal): void => {
  host.work = work
  const runsHere = (shard: number) => isRunningAt(kind, host, shard)
  // Work that was stopped no longer fails, but it has not recovered.
  if (!host.draining) for (const shard of kind.failing) if (runsHere(shard)) kind.failing.delete(shard)
  for (const shard of work.failing.filter(runsHere)) {
    kind.failing.add(shard)
    if (kind.failedBefore.has(shard)) acquit(step, kind, shard)
    else if (hasJustArrived(step, kind, shard)) blame(step, kind, host, shard)
  }
  if (hasPassedTrial(kind, host)) endProbation(step, kind, host)
}

const isRunningAt = ({ owners, stopping }: KindState, host: KindHost, shard: number): boolean =>
  owners[shard] === host.slot && stopping[shard] === 0

const hasPassedTrial = (kind: KindState, host: KindHost): boolean => {
  const { listing, probation, work } = host
  if (probation === undefined || work?.starting !== 0 || work.running === 0) return false
  return [...probation.shards].some(
    (shard) => isRunningAt(kind, host, shard) && !listing.news.has(shard) && !kind.failing.has(shard)
  )
}

/** A shard that an operator has pinned stays where it is. */
const hasJustArrived = ({ nowMillis, state }: CoordinatorStep, kind: KindState, shard: number): boolean =>
  kind.causes[shard] !== "found" &&
  kind.formers[shard] !== undefined &&
  nowMillis - (kind.sinceMillis[shard] ?? 0) < arrivalMillis &&
  !state.decisions.pins.some((pin) => pin.space === kind.settings.name && pin.shard === shard)

const blame = (step: CoordinatorStep, kind: KindState, host: KindHost, shard: number): void => {
  const isNews = host.probation === undefined
  const shards = (host.probation?.shards ?? new Set<number>()).add(shard)
  host.probation = { shards, trial: undefined, trialAtMillis: step.nowMillis + pauseOf(host) }
  if (!isNews) return
  step.effects.push({ _tag: "Probation", space: kind.settings.name, node: host.node, shard })
  noteHosts(step, kind)
}

const pauseOf = ({ trials = 0 }: KindHost): number => Math.min(pauseMillis.first * 2 ** trials, pauseMillis.longest)

const acquit = (step: CoordinatorStep, kind: KindState, shard: number): void => {
  for (const host of kind.hosts.values())
    if (host.probation?.shards.delete(shard) === true && host.probation.shards.size === 0)
      endProbation(step, kind, host)
}

const endProbation = (step: CoordinatorStep, kind: KindState, host: KindHost): void => {
  host.probation = undefined
  noteHosts(step, kind)
}

/** Takes failing shards from the hosts on probation, and begins the trials that are due. */
export const superviseProbation = (step: CoordinatorStep, kind: KindState): void => {
  for (const host of kind.hosts.values()) {
    const { probation } = host
    if (probation === undefined || host.isBarred !== true) continue
    const held = [...probation.shards].filter((shard) => kind.owners[shard] === host.slot)
    for (const shard of held)
      if (kind.failing.has(shard) && kind.stopping[shard] === 0) sendBack(step, kind, host, shard)
    if (held.length === 0 && step.nowMillis >= probation.trialAtMillis && isAtRest(kind))
      beginTrial(step, kind, host, probation)
  }
}

/**
 * To a host that has proved itself, where the shard need not load, which had it before, or which is emptiest: in this
 * order.
 */
const sendBack = (step: CoordinatorStep, kind: KindState, owner: KindHost, shard: number): void => {
  const rankOf = (host: KindHost): number =>
    (host.work?.running === 0 && host.held > 0 ? 0 : 4) +
    (isWarmAt(host, shard) ? 2 : 0) +
    (host.node === kind.formers[shard] ? 1 : 0)
  const [target] = [...kind.hosts.values()]
    .filter((host) => mayTake(step.state, host, step.nowMillis))
    .toSorted((one, other) => rankOf(other) - rankOf(one) || one.held - other.held)
  if (target !== undefined) stopForMove(step, kind, { shard, owner, target, cause: "orphaned" })
}

const beginTrial = (
  step: CoordinatorStep,
  kind: KindState,
  target: KindHost,
  probation: NonNullable<KindHost["probation"]>
): void => {
  const { nowMillis, state } = step
  const shards = [...probation.shards]
  const trials = target.trials ?? 0
  // Each in its turn, so that the same callers do not pay for every trial.
  const shard = shards[trials % shards.length] ?? 0
  const owner = ownerOfShard(kind, shard)
  if (owner === undefined || [owner, target].some((host) => conditionOf(state, host, nowMillis) !== "active")) return
  target.trials = trials + 1
  probation.trial = shard
  probation.trialAtMillis = nowMillis + pauseOf(target)
  if (isStateful(kind)) setLearner(step, kind, shard, { host: target, cause: "balance", sinceMillis: nowMillis })
  else stopForMove(step, kind, { shard, owner, target, cause: "balance" })
}

/** Whether a rollout may trust the host: each of its shards has had its first try, and it is not failing. */
export const hasProvedItself = (kind: KindState, host: KindHost): boolean =>
  host.work !== undefined &&
  host.listing.news.size === 0 &&
  host.work.starting <= countUnloadable(kind, host) &&
  !isFailing(kind, host)

/**
 * Whether shards fail because of the host: it is on probation, or it runs no shard and its failures cannot be the
 * shards' own.
 */
export const isFailing = (kind: KindState, host: KindHost): boolean => {
  const { probation, work } = host
  if (probation !== undefined) return true
  if (work === undefined || work.running > 0) return false
  const givenUp = [...(kind.copies?.givenUp.values() ?? [])].filter((move) => move.host === host)
  const cannotLoad = givenUp.length > 0 && !givenUp.some(({ wasLoaded }) => wasLoaded === true)
  const unexplained = work.failing.filter((shard) => !kind.failedBefore.has(shard)).length
  return cannotLoad || countUnloadable(kind, host) + unexplained > 1
}

const countUnloadable = (kind: KindState, host: KindHost): number =>
  host.copies === undefined
    ? 0
    : shardsOf(kind, host).filter((shard) => stateAt(host, shard) === copyState.failing).length
