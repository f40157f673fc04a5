/**
 * How a shard moves: its owner is told to stop, it releases the shard, and only then does the next owner get it, with a
 * higher token.
 *
 * A shard is granted in the response to a renewal of its next owner, and never earlier, so there is no unused grant
 * that would have to expire.
 */
import type { MoveCause, ShardMove } from "../../../planner/core/model/plan.ts"
import { nextToken } from "../../core/fencingToken.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorStep } from "./coordinatorState.ts"
import { mayGrant } from "./freeShards.ts"
import { mayTake } from "./hostCondition.ts"
import { noteListed } from "./hostListing.ts"
import { isRecorded } from "./hostRecord.ts"
import { clearTarget, ownerOfShard, setOwner, setTarget, type KindState, type KindHost } from "./kindState.ts"

/**
 * Begins as many of the planned moves as may be in progress; none once hosts or decisions have changed, until the next
 * plan is there.
 */
export const beginMoves = (step: CoordinatorStep, kind: KindState): void => {
  if (kind.isPlanDue || kind.isPlanning) return
  while (mayBeginMove(kind)) {
    const next = kind.queue.at(-1)
    const target = next && kind.plannedHosts.get(next.to)
    // Otherwise the shard would stop, and then wait for the store.
    if (
      next === undefined ||
      (target !== undefined && mayTake(step.state, target, step.nowMillis) && !isRecorded(step.state, target))
    )
      return
    kind.queue.pop()
    beginMove(step, kind, next)
  }
}

/** Whether fewer shards are on the move than may be. */
export const mayBeginMove = ({ moving, settings }: KindState): boolean =>
  moving.size < (settings.movesAtOnce ?? Math.max(1, Math.floor(settings.shards / 10)))

/** A plan is a moment old: a move whose owner or target is no longer what it was is left to the next one. */
const beginMove = (step: CoordinatorStep, kind: KindState, { cause, shard, to }: ShardMove): void => {
  const owner = ownerOfShard(kind, shard)
  const target = kind.plannedHosts.get(to)
  if (owner === undefined || target === undefined || target === owner || kind.stopping[shard] === 1) return
  if (kind.slots[target.slot] !== target || !mayTake(step.state, target, step.nowMillis)) return
  stopForMove(step, kind, { shard, owner, target, cause })
}

/** Tells the owner to stop the shard; the target gets it once the owner has let go. */
export const stopForMove = (
  step: CoordinatorStep,
  kind: KindState,
  {
    cause,
    owner,
    shard,
    target
  }: {
    readonly shard: number
    readonly owner: KindHost
    readonly target: KindHost
    readonly cause: MoveCause
  }
): void => {
  kind.stopping[shard] = 1
  kind.moving.add(shard)
  setTarget(kind, shard, target, cause)
  noteListed(owner.listing, shard)
  want(step, owner.node)
}

/** Gives a host that renews the free shards that wait for it. */
export const giveShards = (step: CoordinatorStep, kind: KindState, host: KindHost): void => {
  const { effects, nowMillis, state } = step
  for (const [shard, cause] of host.incoming) {
    if (!mayTake(state, host, nowMillis, shard) || !mayGrant(step, kind, shard, host)) continue
    if (host.ending.has(shard)) {
      sendElsewhere(step, kind, shard)
      continue
    }
    const token = nextToken(state.term, kind.tokens[shard] ?? 0)
    if (token === undefined) {
      effects.push({ _tag: "Dropped", reason: "tokensSpent" })
      continue
    }
    clearTarget(kind, shard)
    const why = cause === "orphaned" ? kind.causes[shard]! : cause
    setOwner(kind, host, { shard, token, cause: why, nowMillis })
    kind.isUnfinished = true
  }
}

/**
 * Finds another home for a shard whose finalizers still run where it was to go: the emptiest host, or none until they
 * have ended.
 */
const sendElsewhere = (step: CoordinatorStep, kind: KindState, shard: number): void => {
  let best: KindHost | undefined
  for (const host of kind.hosts.values()) {
    if (host.ending.has(shard) || !mayTake(step.state, host, step.nowMillis)) continue
    if (best === undefined || fullness(host) < fullness(best)) best = host
  }
  if (best === undefined) return
  setTarget(kind, shard, best, "orphaned")
  // The standbys were chosen for another owner, and this host may be one of them.
  if (kind.copies !== undefined) kind.copies.isPlacementDue = true
  want(step, best.node)
}

const fullness = ({ capacity, held, incoming }: KindHost): number => (held + incoming.size) / capacity
