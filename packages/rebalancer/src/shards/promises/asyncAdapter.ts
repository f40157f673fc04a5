/** The options `run` and `state` of `runShards` and `testShards` as effects. */
import { Effect, type Schema } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import type { ShardOwn } from "../host/shardWork.ts"
import type { ShardCode } from "../standbys/hostWork.ts"
import { type OwnCalls, type OwnedShard, promiseShard } from "./promiseApi.ts"
import { promiseState, type StateOptions } from "./promiseState.ts"

/**
 * The second argument of `run`. It has `state` and `catchUp` only with the option `state`. It also has `call`,
 * `tryCall` and `subscribe`, with which a shard reaches the shards of its own name.
 */
export interface OwnedShardWithState<
  State,
  Question = Schema.Json,
  Answer = Schema.Json,
  Answers = never
> extends OwnedShard<Question, Answer, Answers> {
  /** This owner's copy of the state. */
  readonly state: State
  /** Brings `state` up to date, and returns its position. Rejects with `CatchUpFailed`. */
  readonly catchUp: () => Promise<number>
}

/** What `run` gets; `State` is `never` for shards without state. */
export type Owned<Question, Answer, State, Answers, Asked, Failure> = ([State] extends [never]
  ? OwnedShard<Question, Answer, Answers>
  : OwnedShardWithState<State, Question, Answer, Answers>) &
  OwnCalls<Asked, Answer, Failure, Answers>

/** The work of one shard. */
export type RunFunction<Question, Answer, State, Answers, Asked, Failure> = (
  shard: number,
  owned: Owned<Question, Answer, State, Answers, Asked, Failure>
) => unknown

/** The user's functions as effects. Once `ended` has resolved, work that ignores its signal is no longer waited for. */
export const asyncAdapter = <Question, Answer, State, ReadQuestion, ReadAnswer, Answers, Asked, Failure>(
  {
    run,
    schema,
    state
  }: {
    readonly run?: RunFunction<Question, Answer, State, Answers, Asked, Failure> | undefined
    readonly state?: StateOptions<State, ReadQuestion, ReadAnswer> | undefined
    readonly schema?: StandardSchemaV1 | undefined
  },
  ended: Promise<void>
): ShardCode<State, ShardOwn, never> => {
  const kind = { schema, ended, makesCalls: false }
  const runWith = (more: object) =>
    promiseShard<Question, Answer>(
      (shard, owned) =>
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The compiler cannot relate `State` to the option `state`.
        run?.(shard, { ...owned, ...more } as unknown as Owned<Question, Answer, State, Answers, Asked, Failure>),
      kind
    )
  if (state === undefined) return { run: run && runWith({}) }
  return {
    state: promiseState(state),
    run:
      run &&
      ((shard, owned) =>
        Effect.flatMap(Effect.context(), (context) =>
          runWith({ state: owned.state, catchUp: () => Effect.runPromiseWith(context)(owned.catchUp) })(shard)
        ))
  }
}
