/** The shards of one name, without types for their messages. Kinds and `runShards` build on this. */
import type { NodeId } from "@coterie/membership"
import type { TimeInput } from "@coterie/membership/internal/options"
import type { Effect, Schema, Stream } from "effect"

import type { ShardCallFailed } from "./ShardCallFailed.ts"
import type { ShardStreamOptions } from "./ShardQuestion.ts"
import type { ShardRead, ShardReadFailed, ShardReadOptions } from "./ShardRead.ts"

/** The owner of a key's shard. */
export interface ShardOwner {
  readonly shard: number
  readonly owner: NodeId
  /** Where peers reach the owner, in the form of the membership's transport; undefined until learned. */
  readonly address: string | undefined
  /** Fencing token of this ownership. */
  readonly token: number
}

/** Where a shard is, and why. */
export interface ShardAccount {
  readonly shard: number
  /** The current owner, or undefined if there is none. */
  readonly owner: NodeId | undefined
  readonly token: number | undefined
  /** Why the shard is there, or why it has no owner, as a readable clause. */
  readonly reason: string
  /** Where it goes next, and why; undefined while it stays. */
  readonly planned: { readonly to: NodeId | undefined; readonly reason: string } | undefined
}

/** Options of a call to the owner of a key. */
export interface ShardCallOptions {
  /**
   * How long the whole call may take; it may be `Infinity`. To outlast a crash, allow over three times `lease`. Without
   * it, a call waits 5 s for an owner, and then 5 s for the response.
   */
  readonly timeout?: TimeInput | undefined
}

/** The shards of one name, as this process sees them. */
export interface ShardsService {
  /** What these shards are called in all of the cluster. */
  readonly name: string
  /** How many shards the keys are spread over. */
  readonly count: number
  /** Who owns the key's shard, from the local copy: no network. Undefined while nobody is known to. */
  ownerOf(key: string): Effect.Effect<ShardOwner | undefined>
  /**
   * Asks the owner of the key, which answers by `ShardLease.answer`. The handler runs at most once. Fails with
   * `ShardCallFailed`, whose `outcome` says whether it ran.
   */
  call(key: string, question: Schema.Json, options?: ShardCallOptions): Effect.Effect<Schema.Json, ShardCallFailed>
  /** The items of the key's owner, in order. */
  subscribe(
    key: string,
    question: unknown,
    options?: ShardStreamOptions<Effect.Effect<void>>
  ): Stream.Stream<unknown, ShardCallFailed>
  /** Reads from the nearest copy of the key's shard that is fresh enough. */
  read(key: string, question: unknown, options?: ShardReadOptions): Effect.Effect<ShardRead<unknown>, ShardReadFailed>
  /**
   * Returns when this process takes part, its work has started, every shard is owned and its copies are warm: a rolling
   * restart may go on to the next process then. Dies with `ShardsStopped` after a stop.
   */
  readonly ready: Effect.Effect<void>
  /**
   * The shards that this process owns, in order: the present ones, and then the list after each change. Changes in
   * quick succession may come as one.
   */
  readonly owned: Stream.Stream<ReadonlyArray<number>>
  /**
   * Hands all shards of this process over, takes no more, and returns when the last one is gone. Closing the layer's
   * scope does the same. A drained process still knows owners and calls them. Shards that no other process can take are
   * stopped.
   */
  readonly drain: Effect.Effect<void>
  /** Who owns a shard and why, and what is planned for it. */
  explain(shard: number): Effect.Effect<ShardAccount>
}
