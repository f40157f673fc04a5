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
import type { CoordinatorStep } from "./coordinatorState.ts"
import { mayTake } from "./hostCondition.ts"
import { keptForLoad } from "./hotShards.ts"
import { ownerOfShard, type KindState, type KindHost } from "./kindState.ts"
import { movesTo } from "./standbys/kindCopies.ts"

/** A rollout ends this long after a host last started or stopped. */
const quietMillis = 120_000

/** An older host is not taken for the first of a rollout. */
const youngMillis = 300_000

/** What a host may have during a rollout, as multiples of its fair share. */
const shares = { newMax: 2, oldMin: 1 / 3 }

const isNew = ({ rollout }: KindState, { startedAtMillis = -Infinity }: KindHost): boolean =>
  rollout !== undefined && startedAtMillis >= rollout.newSinceMillis

/**
 * Takes in the first renewal of a host. The coordinator is replaced during a rollout, so its successor learns of it
 * from the new hosts.
 */
export const noteStart = ({ nowMillis }: CoordinatorStep, kind: KindState, host: KindHost, renewal: Renewal): void => {
  const { capacity, rolloutMillis, uptimeMillis } = renewal
  if (uptimeMillis === undefined || capacity === 0) return
  host.startedAtMillis = nowMillis - uptimeMillis
  const leftMillis = rolloutMillis ?? (isNew(kind, host) ? quietMillis : 0)
  if (leftMillis <= 0) return
  kind.rollout = {
    newSinceMillis: Math.min(kind.rollout?.newSinceMillis ?? Infinity, host.startedAtMillis),
    untilMillis: Math.max(kind.rollout?.untilMillis ?? -Infinity, nowMillis + leftMillis)
  }
}

/** A host begins to stop: that continues a rollout, or may begin one. */
export const noteStop = ({ nowMillis, state }: CoordinatorStep, kind: KindState, host: KindHost): void => {
  if (host.capacity === 0) return
  const ageMax = Math.min(youngMillis, (nowMillis - (host.startedAtMillis ?? -Infinity)) / 2)
  const starts = [...kind.hosts.values()]
    .filter((other) => mayTake(state, other, nowMillis))
    .map(({ startedAtMillis = -Infinity }) => startedAtMillis)
    .filter((startedAtMillis) => nowMillis - startedAtMillis < ageMax)
  const continued = isNew(kind, host) ? undefined : kind.rollout?.newSinceMillis
  const newSinceMillis = continued ?? Math.min(...starts)
  kind.rollout = newSinceMillis < Infinity ? { newSinceMillis, untilMillis: nowMillis + quietMillis } : undefined
}

/** Ends a rollout whose time is over. */
export const expireRollout = ({ nowMillis }: CoordinatorStep, kind: KindState): void => {
  if (kind.rollout === undefined || nowMillis < kind.rollout.untilMillis) return
  kind.rollout = undefined
  kind.isPlanDue = true
}

/** What an answer tells a new host of the rollout. */
export const tellRollout = (kind: KindState, host: KindHost, nowMillis: number): { rolloutMillis?: number } =>
  kind.rollout !== undefined && isNew(kind, host) ? { rolloutMillis: kind.rollout.untilMillis - nowMillis } : {}

/**
 * The moves of a plan as a rollout wants them: shards of a host that stops go to new hosts, and other moves only fill
 * hosts that have too few.
 */
export const redirectMoves = (
  step: CoordinatorStep,
  kind: KindState,
  planned: ReadonlyArray<ShardMove>
): ReadonlyArray<ShardMove> => {
  if (kind.rollout === undefined) return planned
  const needed = planned.filter(({ cause }) => cause !== "balance")
  const takers = takersOf(step, kind, needed)
  const young = takers.filter((one) => one.isNew)
  const old = takers.filter((one) => !one.isNew)
  if (young.length === 0 || old.length === 0) return planned

  const moves: Array<ShardMove> = []
  const add = (move: ShardMove) => {
    moves.push(move)
    for (const one of takers) one.count += Number(one.name === move.to) - Number(one.name === move.from)
  }
  for (const move of needed) {
    const to = leavesHost(kind, move) ? young.toSorted(byFullness).find(hasRoom) : undefined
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
const leavesHost = ({ causes }: KindState, { cause, from, shard }: ShardMove): boolean =>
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
  { nowMillis, state }: CoordinatorStep,
  kind: KindState,
  moves: ReadonlyArray<ShardMove>
): ReadonlyArray<Taker> => {
  const { name: kindName, shards } = kind.settings
  const hosts = [...kind.plannedHosts].filter(([, host]) => mayTake(state, host, nowMillis))
  const capacity = hosts.reduce((sum, [, host]) => sum + host.capacity, 0)
  const takers = new Map<KindHost | undefined, Taker>(
    hosts.map(([name, host]) => [
      host,
      { name, isNew: isNew(kind, host), share: (shards * host.capacity) / capacity, count: 0, movable: [] }
    ])
  )
  const pins = state.decisions.pins.filter((pin) => pin.space === kindName)
  const fixed = new Set([...[...moves, ...pins].map(({ shard }) => shard), ...keptForLoad(kind, nowMillis)])
  for (let shard = 0; shard < shards; shard++) {
    const next = movesTo(kind, shard) ?? kind.slots[kind.targets[shard] ?? -1]
    const taker = takers.get(next ?? ownerOfShard(kind, shard))
    if (taker === undefined) continue
    taker.count++
    if (next === undefined && !fixed.has(shard)) taker.movable.push(shard)
  }
  return [...takers.values()]
}
