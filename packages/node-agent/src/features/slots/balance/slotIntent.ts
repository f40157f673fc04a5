/** What operators want of the slots now, from this node's copy of their decisions. */
import type { Decided } from "@coterie/rebalancer"

import type { Topology } from "../../../engines/valkey/health/core/topology.ts"
import { drainingShards } from "../core/shardDrains.ts"
import { pinnedSlots } from "../core/slotPins.ts"

/** What operators want of the slots. Shards go by `ValkeyShard.id`. */
export interface SlotIntent {
  /** Shards that are to give all their slots away, and to get none. */
  readonly draining: ReadonlySet<string>
  /** The shard that a slot is to be on. A drain wins over a pin, so no slot is pinned to a draining shard. */
  readonly pins: ReadonlyMap<number, string>
  /** Whether only drains may move slots. */
  readonly isPaused: boolean
}

/** The overrides in terms of the cluster's shards. */
export const slotIntent = (topology: Topology, decided: Decided): SlotIntent => {
  const draining = drainingShards(topology, decided)
  const pins = [...pinnedSlots(topology.shards, decided.pins)].filter(([, shard]) => !draining.has(shard))
  return { draining, pins: new Map(pins), isPaused: decided.paused !== null }
}
