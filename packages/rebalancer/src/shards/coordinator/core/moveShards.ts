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
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { mayGrant } from "./freeShards.ts"
import { mayTake } from "./hostCondition.ts"
import { noteListed } from "./hostListing.ts"
import { isRecorded } from "./hostRecord.ts"
import { clearTarget, ownerOfShard, setOwner, setTarget, type Space, type SpaceHost } from "./space.ts"

/**
 * Begins as many of the planned moves as may be in progress; none once hosts or decisions have changed, until the next
 * plan is there.
 */
export const beginMoves = (turn: CoordinatorTurn, space: Space): void => {
  if (space.isPlanDue || space.isPlanning) return
  while (mayBeginMove(space)) {
    const next = space.queue.at(-1)
    const target = next && space.plannedHosts.get(next.to)
    // Otherwise the shard would stop, and then wait for the store.
    if (
      next === undefined ||
      (target !== undefined && mayTake(turn.state, target, turn.nowMillis) && !isRecorded(turn.state, target))
    )
      return
    space.queue.pop()
    beginMove(turn, space, next)
  }
}

/** Whether fewer shards are on the move than may be. */
export const mayBeginMove = ({ moving, settings }: Space): boolean =>
  moving.size < (settings.movesAtOnce ?? Math.max(1, Math.floor(settings.shards / 10)))

/** A plan is a moment old: a move whose owner or target is no longer what it was is left to the next one. */
const beginMove = (turn: CoordinatorTurn, space: Space, { cause, shard, to }: ShardMove): void => {
  const owner = ownerOfShard(space, shard)
  const target = space.plannedHosts.get(to)
  if (owner === undefined || target === undefined || target === owner || space.stopping[shard] === 1) return
  if (space.slots[target.slot] !== target || !mayTake(turn.state, target, turn.nowMillis)) return
  stopForMove(turn, space, { shard, owner, target, cause })
}

/** Tells the owner to stop the shard; the target gets it once the owner has let go. */
export const stopForMove = (
  turn: CoordinatorTurn,
  space: Space,
  {
    cause,
    owner,
    shard,
    target
  }: {
    readonly shard: number
    readonly owner: SpaceHost
    readonly target: SpaceHost
    readonly cause: MoveCause
  }
): void => {
  space.stopping[shard] = 1
  space.moving.add(shard)
  setTarget(space, shard, target, cause)
  noteListed(owner.listing, shard)
  want(turn, owner.node)
}

/** Gives a host that renews the free shards that wait for it. */
export const giveShards = (turn: CoordinatorTurn, space: Space, host: SpaceHost): void => {
  const { effects, nowMillis, state } = turn
  for (const [shard, cause] of host.incoming) {
    if (!mayTake(state, host, nowMillis, shard) || !mayGrant(turn, space, shard, host)) continue
    if (host.ending.has(shard)) {
      sendElsewhere(turn, space, shard)
      continue
    }
    const token = nextToken(state.term, space.tokens[shard] ?? 0)
    if (token === undefined) {
      effects.push({ _tag: "Dropped", reason: "tokensSpent" })
      continue
    }
    clearTarget(space, shard)
    const why = cause === "orphaned" ? space.causes[shard]! : cause
    setOwner(space, host, { shard, token, cause: why, nowMillis })
    space.isUnfinished = true
  }
}

/**
 * Finds another home for a shard whose finalizers still run where it was to go: the emptiest host, or none until they
 * have ended.
 */
const sendElsewhere = (turn: CoordinatorTurn, space: Space, shard: number): void => {
  let best: SpaceHost | undefined
  for (const host of space.hosts.values()) {
    if (host.ending.has(shard) || !mayTake(turn.state, host, turn.nowMillis)) continue
    if (best === undefined || fullness(host) < fullness(best)) best = host
  }
  if (best === undefined) return
  setTarget(space, shard, best, "orphaned")
  // The standbys were chosen for another owner, and this host may be one of them.
  if (space.copies !== undefined) space.copies.isPlacementDue = true
  want(turn, best.node)
}

const fullness = ({ capacity, held, incoming }: SpaceHost): number => (held + incoming.size) / capacity
