/**
 * Moves each shard about once in a rollout. The planner would spread the shards of a host that stops over all others,
 * old ones too, and fill the next new host from the fullest. During a rollout its moves are redirected, so that shards
 * go from old hosts to new ones and stay there.
 *
 * A rollout begins when a host stops while a much younger one runs. Once hosts have ceased to come and go, the planner
 * evens out what is left.
 */
import type { ShardMove } from "../../../planner/core/model/plan.ts"
import type { Renewal } from "../../core/messages.ts"
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { mayTake } from "./hostCondition.ts"
import { keptForLoad } from "./hotShards.ts"
import { ownerOfShard, type Space, type SpaceHost } from "./space.ts"
import { movesTo } from "./standbys/shardSetCopies.ts"

/** A rollout ends this long after a host last started or stopped. */
const quietMillis = 120_000

/** An older host is not taken for the first of a rollout. */
const youngMillis = 300_000

/** What a host may have during a rollout, as multiples of its fair share. */
const shares = { newMax: 2, oldMin: 1 / 3 }

const isNew = ({ rollout }: Space, { startedAtMillis = -Infinity }: SpaceHost): boolean =>
  rollout !== undefined && startedAtMillis >= rollout.newSinceMillis

/**
 * Takes in the first renewal of a host. The coordinator is replaced during a rollout, so its successor learns of it
 * from the new hosts.
 */
export const noteStart = ({ nowMillis }: CoordinatorTurn, space: Space, host: SpaceHost, renewal: Renewal): void => {
  const { capacity, rolloutMillis, uptimeMillis } = renewal
  if (uptimeMillis === undefined || capacity === 0) return
  host.startedAtMillis = nowMillis - uptimeMillis
  const leftMillis = rolloutMillis ?? (isNew(space, host) ? quietMillis : 0)
  if (leftMillis <= 0) return
  space.rollout = {
    newSinceMillis: Math.min(space.rollout?.newSinceMillis ?? Infinity, host.startedAtMillis),
    untilMillis: Math.max(space.rollout?.untilMillis ?? -Infinity, nowMillis + leftMillis)
  }
}

/** A host begins to stop: that continues a rollout, or may begin one. */
export const noteStop = ({ nowMillis, state }: CoordinatorTurn, space: Space, host: SpaceHost): void => {
  if (host.capacity === 0) return
  const ageMax = Math.min(youngMillis, (nowMillis - (host.startedAtMillis ?? -Infinity)) / 2)
  const starts = [...space.hosts.values()]
    .filter((other) => mayTake(state, other, nowMillis))
    .map(({ startedAtMillis = -Infinity }) => startedAtMillis)
    .filter((startedAtMillis) => nowMillis - startedAtMillis < ageMax)
  const continued = isNew(space, host) ? undefined : space.rollout?.newSinceMillis
  const newSinceMillis = continued ?? Math.min(...starts)
  space.rollout = newSinceMillis < Infinity ? { newSinceMillis, untilMillis: nowMillis + quietMillis } : undefined
}

/** Ends a rollout whose time is over. */
export const expireRollout = ({ nowMillis }: CoordinatorTurn, space: Space): void => {
  if (space.rollout === undefined || nowMillis < space.rollout.untilMillis) return
  space.rollout = undefined
  space.isPlanDue = true
}

/** What an answer tells a new host of the rollout. */
export const tellRollout = (space: Space, host: SpaceHost, nowMillis: number): { rolloutMillis?: number } =>
  space.rollout !== undefined && isNew(space, host) ? { rolloutMillis: space.rollout.untilMillis - nowMillis } : {}

/**
 * The moves of a plan as a rollout wants them: shards of a host that stops go to new hosts, and other moves only fill
 * hosts that have too few.
 */
export const redirectMoves = (
  turn: CoordinatorTurn,
  space: Space,
  planned: ReadonlyArray<ShardMove>
): ReadonlyArray<ShardMove> => {
  if (space.rollout === undefined) return planned
  const needed = planned.filter(({ cause }) => cause !== "balance")
  const takers = takersOf(turn, space, needed)
  const young = takers.filter((one) => one.isNew)
  const old = takers.filter((one) => !one.isNew)
  if (young.length === 0 || old.length === 0) return planned

  const moves: Array<ShardMove> = []
  const add = (move: ShardMove) => {
    moves.push(move)
    for (const one of takers) one.count += Number(one.name === move.to) - Number(one.name === move.from)
  }
  for (const move of needed) {
    const to = leavesHost(space, move) ? young.toSorted(byFullness).find(hasRoom) : undefined
    add({ ...move, to: to?.name ?? move.to })
  }
  for (const to of takers)
    while (to.count < fewest(to)) {
      const from = (to.isNew ? donorAmong(old) : undefined) ?? donorAmong(takers)
      const shard = from?.movable.pop()
      if (from === undefined || shard === undefined) break
      add({ shard, kind: "replica", from: from.name, to: to.name, cause: "balance" })
    }
  return moves
}

/** A host that runs out of time to stop lets its last shards go all at once. */
const leavesHost = ({ causes }: Space, { cause, from, shard }: ShardMove): boolean =>
  cause === "draining" || (from === undefined && causes[shard] === "orphaned")

/** A host that may be given shards. */
interface Taker {
  /** As plans name it. */
  readonly name: string
  readonly isNew: boolean
  /** How many shards it should have, and how many it has once the moves so far are done. */
  readonly share: number
  count: number
  /** Its shards that nothing else moves or holds in place. */
  readonly movable: Array<number>
}

const byFullness = (one: Taker, other: Taker): number => one.count / one.share - other.count / other.share

const hasRoom = ({ count, share }: Taker): boolean => count + 1 <= shares.newMax * share

/**
 * The fewest shards that a host should have. An old one keeps some, so that a rollout which ends halfway leaves none
 * idle.
 */
const fewest = (taker: Taker): number =>
  Math.floor(taker.isNew ? taker.share : Math.min(taker.share, Math.max(1, shares.oldMin * taker.share)))

const donorAmong = (takers: ReadonlyArray<Taker>): Taker | undefined =>
  takers.toSorted(byFullness).findLast((one) => one.count > fewest(one) && one.movable.length > 0)

const takersOf = (
  { nowMillis, state }: CoordinatorTurn,
  space: Space,
  moves: ReadonlyArray<ShardMove>
): ReadonlyArray<Taker> => {
  const { name: spaceName, shards } = space.settings
  const hosts = [...space.plannedHosts].filter(([, host]) => mayTake(state, host, nowMillis))
  const capacity = hosts.reduce((sum, [, host]) => sum + host.capacity, 0)
  const takers = new Map<SpaceHost | undefined, Taker>(
    hosts.map(([name, host]) => [
      host,
      { name, isNew: isNew(space, host), share: (shards * host.capacity) / capacity, count: 0, movable: [] }
    ])
  )
  const pins = state.decisions.pins.filter((pin) => pin.space === spaceName)
  const fixed = new Set([...[...moves, ...pins].map(({ shard }) => shard), ...keptForLoad(space, nowMillis)])
  for (let shard = 0; shard < shards; shard++) {
    const next = movesTo(space, shard) ?? space.slots[space.targets[shard] ?? -1]
    const taker = takers.get(next ?? ownerOfShard(space, shard))
    if (taker === undefined) continue
    taker.count++
    if (next === undefined && !fixed.has(shard)) taker.movable.push(shard)
  }
  return [...takers.values()]
}
