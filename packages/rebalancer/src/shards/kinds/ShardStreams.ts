/** Streams from the owner of a key to any process, with your own types for requests, items and errors. */
import { Effect, type Scope, Stream } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import { Shards } from "../../Shards.ts"
import type { ShardCallFailure } from "../model/ShardCallFailed.ts"
import { ShardLease } from "../model/ShardLease.ts"
import type { ShardStreamOptions, ShardSubscription } from "../model/ShardQuestion.ts"

/**
 * Opens and serves the streams of one kind of shards. `Asked` differs from `Question` when a schema transforms
 * requests.
 */
export interface ShardStreams<Question, Item, Failure = never, Asked = Question> {
  /**
   * The items of the key's owner, in order. When the shard moves, the stream opens again at the next owner. It fails as
   * a call does.
   */
  readonly subscribe: (
    key: string,
    question: Asked,
    options?: ShardStreamOptions<Effect.Effect<void>>
  ) => Stream.Stream<Item, ShardCallFailure<Failure | Error>, Shards>
  /**
   * Serves the subscriptions to this shard until the scope closes. A stream is interrupted when its reader has gone or
   * the shard is leaving.
   */
  readonly stream: <R>(
    handler: (asked: ShardSubscription<Question, Item>) => Stream.Stream<Item, Failure, R>
  ) => Effect.Effect<void, never, R | ShardLease | Scope.Scope>
}

const unsupported = Effect.die(new Error("this layer of Shards has no streams"))

/**
 * Opens typed streams at the owners of shards. Prefer `ShardKind`: these streams go to whichever `Shards` is in the
 * context, so with two kinds they may reach the wrong one.
 */
export const ShardStreams = {
  /** Names the types. The optional Standard Schema checks each request at the owner. */
  make: <Question, Item, Failure = never, Asked = Question>(
    options: { readonly schema?: StandardSchemaV1<Asked, Question> | undefined } = {}
  ): ShardStreams<Question, Item, Failure, Asked> => {
    const untyped: unknown = {
      subscribe: (key: string, question: unknown, given?: ShardStreamOptions<Effect.Effect<void>>) =>
        Stream.unwrap(
          Shards.useSync((shards) => shards.subscribe?.(key, question, given) ?? Stream.fromEffect(unsupported))
        ),
      stream: (handler: (asked: ShardSubscription<unknown, unknown>) => Stream.Stream<unknown, unknown>) =>
        ShardLease.use((lease) => lease.stream?.(handler, options) ?? unsupported)
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The types are the user's promise.
    return untyped as ShardStreams<Question, Item, Failure, Asked>
  }
} as const
