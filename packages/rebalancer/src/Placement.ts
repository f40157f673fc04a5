/** The placement port: who owns which shard, and how busy everybody is. It is read only; `MigrationDispatcher` changes what it shows. */
import { Context, type Effect, Schema } from "effect"

import type { ClusterSnapshot } from "./core/planner/snapshot.ts"

/** Nobody could say who owns what; the next sweep asks again. */
export class PlacementUnavailable extends Schema.TaggedError<PlacementUnavailable>()("PlacementUnavailable", {
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

/** What a planner plans from, as the engine or the owners themselves tell it. */
export class Placement extends Context.Service<
  Placement,
  {
    /** The shards with their owners and loads, as of now. Fails with `PlacementUnavailable`. */
    readonly read: Effect.Effect<ClusterSnapshot, PlacementUnavailable>
    /** The dimension `cpu` only compares shards, and does not tell how busy a node is. `backpressureCpu` cannot use it. */
    readonly isCpuRelative?: boolean
  }
>()("@coterie/rebalancer/Placement") {}
