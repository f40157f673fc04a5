/** What a plan for the slots assumes, and which of its moves are still wanted once that has changed. */
import type { PlannedMove } from "@coterie/rebalancer/internal/core/plannedMove"
import type { ClusterSnapshot } from "@coterie/rebalancer/internal/core/snapshot"

/** The shards of the cluster, by their ids, and what operators want of them. */
export interface Assumptions {
  readonly shards: ReadonlySet<string>
  readonly draining: ReadonlySet<string>
  /** The shard that a slot is pinned to. A drain wins over a pin, so no slot is pinned to a draining shard. */
  readonly pins: ReadonlyMap<number, string>
  readonly isPaused: boolean
}

/** The snapshot with the operators' drains and pins. Their pin of a slot replaces the engine's. */
export const withOrders = (snapshot: ClusterSnapshot, { draining, pins }: Assumptions): ClusterSnapshot => {
  const known = new Set(snapshot.nodes.map(({ id }) => id))
  const pinned = new Map([
    ...(snapshot.pins ?? []).map(({ node, shard }) => [shard, node] as const),
    ...[...pins].filter(([, node]) => known.has(node))
  ])
  return {
    ...snapshot,
    nodes: snapshot.nodes.map((node) =>
      draining.has(node.id) ? Object.assign({}, node, { condition: "draining" as const }) : node
    ),
    pins: [...pinned].map(([shard, node]) => ({ shard, node }))
  }
}

/**
 * Which moves of a plan are still wanted. A move that serves a drain or a pin is wanted while that holds. Any other
 * move served a balance that was computed for the assumptions as a whole, so it ends with any change of them, and with
 * a new pause.
 */
export const stillWanted = (planned: Assumptions, now: Assumptions): ((move: PlannedMove) => boolean) => {
  const isUnchanged =
    (planned.isPaused || !now.isPaused) &&
    isSameSet(planned.shards, now.shards) &&
    isSameSet(planned.draining, now.draining) &&
    planned.pins.size === now.pins.size &&
    [...now.pins].every(([slot, shard]) => planned.pins.get(slot) === shard)
  return ({ shard: slot, source, target }) => {
    if (now.draining.has(target)) return false
    const pin = now.pins.get(slot)
    if (pin === target) return true
    if (pin !== undefined && pin !== planned.pins.get(slot)) return false
    return now.draining.has(source) || isUnchanged
  }
}

const isSameSet = (one: ReadonlySet<string>, other: ReadonlySet<string>): boolean =>
  one.size === other.size && [...one].every((id) => other.has(id))
