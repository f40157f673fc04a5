/** What operators want of the slots now, from this node's copy of their decisions. */
import type { ValkeyShard } from "@coterie/rebalancer/engine/valkey"
import { Effect, Option, Stream } from "effect"

import { drainingShards } from "./core/shardDrains.ts"
import { pinnedSlots } from "./core/slotPins.ts"
import type { BalanceSurroundings } from "./SlotBalance.ts"

/** What operators want of the slots. Shards go by `ValkeyShard.id`. */
export interface SlotIntent {
  /** Shards that are to give all their slots away, and to get none. */
  readonly draining: ReadonlySet<string>
  /** The shard that a slot is to be on. A drain wins over a pin, so no slot is pinned to a draining shard. */
  readonly pins: ReadonlyMap<number, string>
  /** Whether only drains may move slots. */
  readonly isPaused: boolean
}

/** Asks no other process, so it can be called before every job. */
export const slotIntent = Effect.fnUntraced(function* (
  { decisions, membership }: Pick<BalanceSurroundings, "decisions" | "membership">,
  shards: ReadonlyArray<ValkeyShard>
): Effect.fn.Return<SlotIntent> {
  const decided = Option.getOrUndefined(yield* Stream.runHead(decisions?.changes ?? Stream.empty))
  if (decided === undefined) return { draining: new Set(), pins: new Map(), isPaused: false }
  const draining = drainingShards({ shards, members: yield* membership.members }, decided)
  const pins = [...pinnedSlots(shards, decided.pins)].filter(([, shard]) => !draining.has(shard))
  return { draining, pins: new Map(pins), isPaused: decided.paused !== null }
})
