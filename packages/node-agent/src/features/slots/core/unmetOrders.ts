/** Drains and pins for which a plan has no move. */
import type { Plan } from "@coterie/rebalancer/internal/core/plan"
import type { ClusterSnapshot } from "@coterie/rebalancer/internal/core/snapshot"

/** An operator's order that the planner cannot carry out. */
export type UnmetOrder =
  | { readonly _tag: "drain"; readonly shards: ReadonlySet<string> }
  | { readonly _tag: "pin"; readonly slot: number; readonly from: string; readonly to: string }

/** The first order that is not met and that the plan does nothing about; undefined when there is none. */
export const findUnmetOrder = (snapshot: ClusterSnapshot, { moves }: Plan): UnmetOrder | undefined => {
  const { nodes, pending = [], pins = [], shards } = snapshot
  // A plan has no move for a slot that is on its way, and that says nothing about room.
  if (pending.length > 0) return undefined
  const ownerOf = (slot: number) => nodes[shards.replicas[slot] ?? -1]
  const draining = nodes.filter(({ condition }, node) => condition === "draining" && shards.replicas.includes(node))
  if (draining.length > 0) {
    const isMoving = moves.some(({ cause }) => cause === "draining")
    return isMoving ? undefined : { _tag: "drain", shards: new Set(draining.map(({ id }) => id)) }
  }
  const moving = new Set(moves.map(({ shard }) => shard))
  const pin = pins.find(({ node, shard }) => ownerOf(shard)?.id !== node && !moving.has(shard))
  return pin && { _tag: "pin", slot: pin.shard, from: ownerOf(pin.shard)?.id ?? "", to: pin.node }
}
