/** `Shards.call` and `ShardLease.answer` with your own types for requests, responses and errors. */
import type { Effect, Schema, Scope } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import { Shards } from "../../Shards.ts"
import type { ShardCallFailure } from "../model/ShardCallFailed.ts"
import { type AnswerOptions, ShardLease, type ShardQuestion } from "../model/ShardLease.ts"
import type { ShardCallOptions } from "../model/ShardsService.ts"

/** Sends and handles the calls to one kind of shards. `Asked` differs from `Question` when a schema transforms requests. */
export interface ShardCalls<Question, Answer, Failure = never, Asked = Question> {
  /**
   * Calls the owner of the key. When the handler fails or dies, the outcome is `failed`, and `error` is a copy of its
   * error or defect.
   */
  readonly call: (
    key: string,
    question: Asked,
    options?: ShardCallOptions
  ) => Effect.Effect<Answer, ShardCallFailure<Failure | Error>, Shards>
  /** Handles the calls to this shard until the scope closes. */
  readonly answer: <R>(
    handler: (asked: ShardQuestion<Question>) => Effect.Effect<Answer, Failure, R>,
    options?: Pick<AnswerOptions, "oneAtATime">
  ) => Effect.Effect<void, never, R | ShardLease | Scope.Scope>
}

/**
 * Makes typed calls to the owners of shards. Prefer `ShardKind`: these calls go to whichever `Shards` is in the
 * context, so with two kinds they may reach the wrong one.
 */
export const ShardCalls = {
  /** Names the types. The optional Standard Schema checks each request at the owner. */
  make: <Question, Answer, Failure = never, Asked = Question>(
    options: { readonly schema?: StandardSchemaV1<Asked, Question> | undefined } = {}
  ): ShardCalls<Question, Answer, Failure, Asked> => {
    const untyped: unknown = {
      call: (key: string, question: Schema.Json, options?: ShardCallOptions) =>
        Shards.use((shards) => shards.call(key, question, options)),
      answer: (handler: (asked: ShardQuestion) => Effect.Effect<Schema.Json>, given?: AnswerOptions) =>
        ShardLease.use((lease) => lease.answer(handler, { ...given, ...options }))
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The services say JSON, but carry any value and any error.
    return untyped as ShardCalls<Question, Answer, Failure, Asked>
  }
} as const
