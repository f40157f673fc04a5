/**
 * Sends a shard that must leave its owner, or has none, to the host with its best copy. The planner places only shards
 * that have no copy.
 */

import { copyState } from "../../../core/copyMessages.ts"
import { want } from "../askToRenew.ts"
import type { CoordinatorStep } from "../coordinatorState.ts"
import { conditionOf, mayTake } from "../hostCondition.ts"
import { type Learner, ownerOfShard, setTarget, type KindHost } from "../kindState.ts"
import { isLoadedAt, isWarmAt, stateAt, type StatefulKind } from "./kindCopies.ts"
import { setLearner } from "./warmMoves.ts"

/** The higher, the sooner a host can run the shard. */
const readiness: Readonly<Record<string, number>> = {
  [copyState.warm]: 6,
  [copyState.behind]: 4,
  [copyState.loading]: 2,
  [copyState.none]: 0,
  [copyState.failing]: -2
}

interface Choice {
  readonly kind: StatefulKind
  readonly takers: ReadonlyArray<KindHost>
  /** By host: the learners that this choice has given it. */
  readonly added: Map<KindHost, number>
}

/**
 * Checks every shard whose owner is gone, draining, suspect or unable to serve it. A choice stands until another host
 * is strictly readier.
 */
export const chooseSuccessors = (step: CoordinatorStep, kind: StatefulKind): void => {
  const { nowMillis, state } = step
  const hosts = [...kind.hosts.values()]
  const hasProblem = (host: KindHost) =>
    conditionOf(state, host, nowMillis) !== "active" ||
    [copyState.failing, copyState.behind].some((letter) => host.copies?.states.includes(letter) === true)
  const withProblems = new Set(hosts.filter((host) => host.held > 0 && hasProblem(host)))
  forgetRecovered(kind)
  if (kind.unowned + withProblems.size === 0) return
  const takers = hosts.filter((host) => mayTake(state, host, nowMillis))
  const choice: Choice = { kind, takers, added: new Map() }
  for (let shard = 0; shard < kind.settings.shards; shard++) {
    const owner = ownerOfShard(kind, shard)
    const target = kind.slots[kind.targets[shard]!]
    if (target !== undefined && kind.moving.has(shard)) continue
    if (owner === undefined || kind.stopping[shard] === 1) chooseTarget(step, choice, shard, target)
    else if (withProblems.has(owner)) enlistSuccessor(step, choice, shard, owner)
  }
}

const chooseTarget = (step: CoordinatorStep, choice: Choice, shard: number, target: KindHost | undefined): void => {
  const { kind } = choice
  const successor = readier(choice, shard, target)
  if (successor === undefined) return
  // The target and its standby are told to load at the same time. If the first to report got the shard, one host would take them all.
  const isTargetAboutToLoad =
    target !== undefined && !kind.copies.isPlacementDue && stateAt(target, shard) !== copyState.failing
  if (isTargetAboutToLoad && !isLoadedAt(successor, shard)) return
  setTarget(kind, shard, successor, "orphaned")
  kind.copies.isPlacementDue = true
  want(step, successor.node)
}

const enlistSuccessor = (step: CoordinatorStep, choice: Choice, shard: number, owner: KindHost): void => {
  const { added, kind } = choice
  const chosen = chooseLearner(step, choice, shard, owner)
  if (chosen === undefined) return
  added.set(chosen.host, (added.get(chosen.host) ?? 0) + 1)
  const sinceMillis = kind.copies.learners.get(shard)?.sinceMillis ?? step.nowMillis
  setLearner(step, kind, shard, { ...chosen, sinceMillis })
}

const chooseLearner = (
  step: CoordinatorStep,
  choice: Choice,
  shard: number,
  owner: KindHost
): Omit<Learner, "sinceMillis"> | undefined => {
  const { nowMillis, state } = step
  const { kind, takers } = choice
  const present = kind.copies.learners.get(shard)?.host
  const successor = readier(choice, shard, present)
  switch (conditionOf(state, owner, nowMillis)) {
    case "draining":
      return successor && { host: successor, cause: "draining" }
    case "active":
      return successor !== undefined && isWarmAt(successor, shard) && mustYield(step, kind, shard, owner)
        ? { host: successor, cause: "orphaned" }
        : undefined
    case "suspect": {
      if (successor !== undefined || present !== undefined || !kind.copies.isInformed) return undefined
      // The shard has no other copy, so the wait for the lease is spent loading.
      const host = emptiest(
        choice,
        takers.filter(({ copies }) => copies)
      )
      return host && { host, cause: "dead" }
    }
  }
}

/**
 * Whether an owner gives way to a warm copy: it serves nobody if it cannot load the shard or catch up. After an outage
 * of the database a standby may recover first, so an owner that is behind gets the time of a lease.
 */
const mustYield = (
  { nowMillis, state }: CoordinatorStep,
  { copies }: StatefulKind,
  shard: number,
  owner: KindHost
): boolean => {
  if (stateAt(owner, shard) !== copyState.behind) return stateAt(owner, shard) === copyState.failing
  const sinceMillis = copies.overtaken.get(shard) ?? nowMillis
  copies.overtaken.set(shard, sinceMillis)
  return nowMillis - sinceMillis >= state.timing.leaseMillis
}

const forgetRecovered = (kind: StatefulKind): void => {
  const { overtaken } = kind.copies
  for (const shard of overtaken.keys()) {
    const owner = ownerOfShard(kind, shard)
    const isBehind = owner !== undefined && stateAt(owner, shard) === copyState.behind
    if (!isBehind || ![...kind.hosts.values()].some((host) => isWarmAt(host, shard))) overtaken.delete(shard)
  }
}

/**
 * The host with the best copy, if that is better than the copy of the present choice. Among equals the last owner wins,
 * so that an outage moves nothing.
 */
const readier = (choice: Choice, shard: number, present: KindHost | undefined): KindHost | undefined => {
  const { kind, takers } = choice
  const rankOf = (host: KindHost): number => {
    const rank = readiness[stateAt(host, shard)] ?? 0
    if (rank === 0 || host.node !== kind.formers[shard]) return rank
    // Right after an outage, a standby may have caught up a moment before the last owner.
    const isResuming = kind.hasResumed === true && kind.tokens[shard] === 0 && isLoadedAt(host, shard)
    return isResuming ? Infinity : rank + 1
  }
  const able = takers.filter(({ ending }) => !ending.has(shard))
  const best = Math.max(...able.map(rankOf))
  if (best <= (present !== undefined && able.includes(present) ? rankOf(present) : 0)) return undefined
  return emptiest(
    choice,
    able.filter((host) => rankOf(host) === best)
  )
}

const emptiest = ({ added }: Choice, hosts: ReadonlyArray<KindHost>): KindHost | undefined => {
  const fullness = (host: KindHost) => (host.held + host.incoming.size + (added.get(host) ?? 0)) / host.capacity
  return hosts.toSorted((one, other) => fullness(one) - fullness(other))[0]
}
