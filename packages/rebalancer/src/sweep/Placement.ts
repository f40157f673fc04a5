/**
 * The placement port: which node owns each shard, and how busy each node is. It is read-only; `MigrationDispatcher`
 * makes the changes.
 */
import { Context, type Effect, Schema } from "effect"

import type { ClusterSnapshot } from "../planner/core/model/snapshot.ts"

/** The owners of the shards cannot be read. The next sweep tries again. */
export class PlacementUnavailable extends Schema.TaggedError<PlacementUnavailable>()("PlacementUnavailable", {
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

/** Reads the planner's input: who owns each shard, and how busy it is. */
export class Placement extends Context.Service<
  Placement,
  {
    /** The shards with their current owners and loads. Fails with `PlacementUnavailable`. */
    readonly read: Effect.Effect<ClusterSnapshot, PlacementUnavailable>
    /** The dimension `cpu` only compares shards, and does not tell how busy a node is. `backpressureCpu` cannot use it. */
    readonly isCpuRelative?: boolean
  }
>()("@coterie/rebalancer/Placement") {}
