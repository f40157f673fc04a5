/**
 * The ownership that a shard's work relies on, in the same shape as `LeaderLease`. A kind's layer provides it to `run`.
 *
 * Work is interrupted when its shard leaves, but a process that was paused notices that late. So call `check` right
 * before an action that only the owner may take, and pass `token` to the resource so that it can reject late writes.
 */
import { Context, type Duration, type Effect, Schema, type Scope, type Stream } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import type { ShardQuestion, ShardSubscription } from "./ShardQuestion.ts"

export type { ShardQuestion }

/** This process no longer owns the shard, or no longer under this token. */
export class ShardLost extends Schema.TaggedError<ShardLost>()("ShardLost", {
  /** Name of the shards. */
  name: Schema.String,
  shard: Schema.Int,
  token: Schema.Int
}) {
  override get message(): string {
    return `this process no longer owns shard ${this.shard} of ${this.name} with token ${this.token}`
  }
}

/** The argument of a handler of `runShards`. */
export interface ShardCall<Question = Schema.Json> extends ShardQuestion<Question> {
  /** Fires when the caller has given up or died, or the shard has left. */
  readonly signal: AbortSignal
}

/** The second argument of `answer`. */
export interface AnswerOptions {
  /**
   * With Effect: a Standard Schema that every request must pass. The handler gets its output. `runShards` has its own
   * option `schema`.
   */
  readonly schema?: StandardSchemaV1 | undefined
  /**
   * Runs the calls of each key one after another. A handler's call to its own key is refused, and handlers that call
   * each other's keys time out. Streams and connections are not queued. Default false.
   */
  readonly oneAtATime?: boolean | undefined
}

/** One period in which this process owns a shard. */
export class ShardLease extends Context.Service<
  ShardLease,
  {
    /** The name of the shard's kind. Tokens of different kinds cannot be compared. */
    readonly kind: string
    /** The number of the shard, starting at 0. */
    readonly shard: number
    /** The fencing token, which is higher than that of every earlier owner of the shard. */
    readonly token: number
    /** Fails once this ownership has ended, decided by the clock at the moment of the call. */
    readonly check: Effect.Effect<void, ShardLost>
    /** How long this ownership lasts unless it is renewed: zero once it ended. */
    readonly remaining: Effect.Effect<Duration.Duration>
    /**
     * What a kind's `answer` builds on: handles this shard's calls, unchecked, until the scope closes. Before the shard
     * leaves, requests in progress are completed, and later ones wait for the next owner. A shard has one handler: the
     * latest one registered. The handler is interrupted when its caller gives up.
     */
    answer<R>(
      handler: (asked: ShardQuestion) => Effect.Effect<unknown, unknown, R>,
      options?: AnswerOptions
    ): Effect.Effect<void, never, R | Scope.Scope>
    /** What a kind's `stream` builds on. */
    stream<R>(
      handler: (asked: ShardSubscription<unknown, unknown>) => Stream.Stream<unknown, unknown, R>,
      options?: Pick<AnswerOptions, "schema">
    ): Effect.Effect<void, never, R | Scope.Scope>
    /** What `ShardLease.leaving` waits for. */
    readonly leaving: Effect.Effect<void>
  }
>()("@coterie/rebalancer/ShardLease") {
  /**
   * Returns when the shard begins to leave, before its calls are waited for. A handler that waits for news should
   * respond then.
   */
  static readonly leaving: Effect.Effect<void, never, ShardLease> = ShardLease.use((lease) => lease.leaving)
}
