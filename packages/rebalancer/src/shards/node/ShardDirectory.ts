/**
 * The port that reports where every shard of the cluster is, since when, and why. Any process may query it, and the
 * coordinator responds.
 *
 * To look up the owner of a key, use a kind's `ownerOf`, which needs no network.
 */
import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import type { TimeInput } from "@coterie/membership/internal/options"
import { Context, type Effect, Layer } from "effect"

import type {
  DirectoryUnavailable,
  ExplainedShard,
  ShardList,
  ShardSelection,
  ShardSpace,
  ShardsUnknown,
  ShardWanted
} from "../model/shardReports.ts"
import type { EntityDirectory } from "./entityDirectory.ts"
import { makeDirectory } from "./makeDirectory.ts"

/** Tells which process owns each shard. */
export class ShardDirectory extends Context.Service<
  ShardDirectory,
  {
    /** The names of all kinds of shards that processes run. */
    readonly spaces: Effect.Effect<ReadonlyArray<ShardSpace>, DirectoryUnavailable>
    /**
     * The kinds of shards that this process has joined; it needs no network. A kind `isReady` from its `ready` until it
     * drains.
     */
    readonly local?: Effect.Effect<ReadonlyArray<{ readonly name: string; readonly isReady: boolean }>>
    /** The entities of those shards. */
    readonly entities: EntityDirectory
    /** The shards of one name, in pages. */
    list(selection: ShardSelection): Effect.Effect<ShardList, DirectoryUnavailable | ShardsUnknown>
    /** Why a shard is where it is. */
    explain(wanted: ShardWanted): Effect.Effect<ExplainedShard, DirectoryUnavailable | ShardsUnknown>
  }
>()("@coterie/rebalancer/ShardDirectory") {
  /**
   * Queries the coordinator. Whenever this node leads, it coordinates the shards of all processes, even if it runs none
   * itself; they then renew their leases every `interval`, by default 1 s. An election without fencing tokens is a
   * defect (`OptionInvalid`).
   */
  static readonly layer = (
    options: { readonly interval?: TimeInput } = {}
  ): Layer.Layer<ShardDirectory, never, Election | Membership | PeerCalls> =>
    Layer.effect(ShardDirectory, makeDirectory(options))
}
