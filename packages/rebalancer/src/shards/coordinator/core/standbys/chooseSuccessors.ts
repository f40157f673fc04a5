/**
 * Sends a shard that must leave its owner, or has none, to the host with its best copy. The planner places only shards
 * that have no copy.
 */

import { copyState } from "../../../core/copyMessages.ts"
import { want } from "../askToRenew.ts"
import type { CoordinatorTurn } from "../coordinatorState.ts"
import { conditionOf, mayTake } from "../hostCondition.ts"
import { type Learner, ownerOfShard, setTarget, type SpaceHost } from "../space.ts"
import { isLoadedAt, isWarmAt, stateAt, type StatefulShardSet } from "./shardSetCopies.ts"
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
  readonly space: StatefulShardSet
  readonly takers: ReadonlyArray<SpaceHost>
  /** By host: the learners that this choice has given it. */
  readonly added: Map<SpaceHost, number>
}

/**
 * Looks at every shard whose owner is gone, draining, suspect or unable to serve it. A choice stands until another host
 * is strictly readier.
 */
export const chooseSuccessors = (turn: CoordinatorTurn, space: StatefulShardSet): void => {
  const { nowMillis, state } = turn
  const hosts = [...space.hosts.values()]
  const hasProblem = (host: SpaceHost) =>
    conditionOf(state, host, nowMillis) !== "active" ||
    [copyState.failing, copyState.behind].some((letter) => host.copies?.states.includes(letter) === true)
  const withProblems = new Set(hosts.filter((host) => host.held > 0 && hasProblem(host)))
  forgetRecovered(space)
  if (space.unowned + withProblems.size === 0) return
  const takers = hosts.filter((host) => mayTake(state, host, nowMillis))
  const choice: Choice = { space, takers, added: new Map() }
  for (let shard = 0; shard < space.settings.shards; shard++) {
    const owner = ownerOfShard(space, shard)
    const target = space.slots[space.targets[shard]!]
    if (target !== undefined && space.moving.has(shard)) continue
    if (owner === undefined || space.stopping[shard] === 1) chooseTarget(turn, choice, shard, target)
    else if (withProblems.has(owner)) enlistSuccessor(turn, choice, shard, owner)
  }
}

const chooseTarget = (turn: CoordinatorTurn, choice: Choice, shard: number, target: SpaceHost | undefined): void => {
  const { space } = choice
  const successor = readier(choice, shard, target)
  if (successor === undefined) return
  // The target and its standby are told to load at the same time. If the first to report got the shard, one host would take them all.
  const isTargetAboutToLoad =
    target !== undefined && !space.copies.isPlacementDue && stateAt(target, shard) !== copyState.failing
  if (isTargetAboutToLoad && !isLoadedAt(successor, shard)) return
  setTarget(space, shard, successor, "orphaned")
  space.copies.isPlacementDue = true
  want(turn, successor.node)
}

const enlistSuccessor = (turn: CoordinatorTurn, choice: Choice, shard: number, owner: SpaceHost): void => {
  const { added, space } = choice
  const chosen = chooseLearner(turn, choice, shard, owner)
  if (chosen === undefined) return
  added.set(chosen.host, (added.get(chosen.host) ?? 0) + 1)
  const sinceMillis = space.copies.learners.get(shard)?.sinceMillis ?? turn.nowMillis
  setLearner(turn, space, shard, { ...chosen, sinceMillis })
}

const chooseLearner = (
  turn: CoordinatorTurn,
  choice: Choice,
  shard: number,
  owner: SpaceHost
): Omit<Learner, "sinceMillis"> | undefined => {
  const { nowMillis, state } = turn
  const { space, takers } = choice
  const present = space.copies.learners.get(shard)?.host
  const successor = readier(choice, shard, present)
  switch (conditionOf(state, owner, nowMillis)) {
    case "draining":
      return successor && { host: successor, cause: "draining" }
    case "active":
      return successor !== undefined && isWarmAt(successor, shard) && mustYield(turn, space, shard, owner)
        ? { host: successor, cause: "orphaned" }
        : undefined
    case "suspect": {
      if (successor !== undefined || present !== undefined || !space.copies.isInformed) return undefined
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
  { nowMillis, state }: CoordinatorTurn,
  { copies }: StatefulShardSet,
  shard: number,
  owner: SpaceHost
): boolean => {
  if (stateAt(owner, shard) !== copyState.behind) return stateAt(owner, shard) === copyState.failing
  const sinceMillis = copies.overtaken.get(shard) ?? nowMillis
  copies.overtaken.set(shard, sinceMillis)
  return nowMillis - sinceMillis >= state.timing.leaseMillis
}

const forgetRecovered = (space: StatefulShardSet): void => {
  const { overtaken } = space.copies
  for (const shard of overtaken.keys()) {
    const owner = ownerOfShard(space, shard)
    const isBehind = owner !== undefined && stateAt(owner, shard) === copyState.behind
    if (!isBehind || ![...space.hosts.values()].some((host) => isWarmAt(host, shard))) overtaken.delete(shard)
  }
}

/**
 * The host with the best copy, if that is better than the copy of the present choice. Among equals the last owner wins,
 * so that an outage moves nothing.
 */
const readier = (choice: Choice, shard: number, present: SpaceHost | undefined): SpaceHost | undefined => {
  const { space, takers } = choice
  const rankOf = (host: SpaceHost): number => {
    const rank = readiness[stateAt(host, shard)] ?? 0
    if (rank === 0 || host.node !== space.formers[shard]) return rank
    // Right after an outage, a standby may have caught up a moment before the last owner.
    const isResuming = space.hasResumed === true && space.tokens[shard] === 0 && isLoadedAt(host, shard)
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

const emptiest = ({ added }: Choice, hosts: ReadonlyArray<SpaceHost>): SpaceHost | undefined => {
  const fullness = (host: SpaceHost) => (host.held + host.incoming.size + (added.get(host) ?? 0)) / host.capacity
  return hosts.toSorted((one, other) => fullness(one) - fullness(other))[0]
}
