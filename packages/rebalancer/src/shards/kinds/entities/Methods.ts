/** The types of a kind whose methods an `RpcGroup` declares. Loading `effect/rpc` is slow, so only its types are used. */
import type { TimeInput } from "@coterie/membership/internal/options"
import type { DateTime, Effect, Scope, Stream } from "effect"
import type { Rpc, RpcGroup } from "effect/rpc"

import type { ShardCallFailed } from "../../model/ShardCallFailed.ts"
import type { ShardLease } from "../../model/ShardLease.ts"
import type { ShardStreamOptions, ShardSubscription } from "../../model/ShardQuestion.ts"
import type { ShardReadFailed } from "../../model/ShardRead.ts"
import type { ShardCallOptions } from "../../model/ShardsService.ts"
import type { EntityBuild } from "../../stored/EntityState.ts"
import type { ShardKindOptions } from "../Messages.ts"

/** Options of `ShardKind.make` for a kind with methods. */
export interface EntityKindOptions<Name extends string, Rpcs extends Rpc.Any, ReadRequest, ReadReply> extends Pick<
  ShardKindOptions<Name, never, never, never, never, never, ReadRequest, ReadReply>,
  "name" | "shards" | "read" | "onExcessProperty"
> {
  /** The methods, each with its own payload, reply and errors. Their schemas must be synchronous, and need no services. */
  readonly rpcs: RpcGroup.RpcGroup<Rpcs> & ([Rpc.Services<Rpcs>] extends [never] ? unknown : "schemas without services")
}

/** How to reach the entities of a kind. `R` is what that needs. */
export interface KindClient<Rpcs extends Rpc.Any, R = never> {
  /**
   * The methods of one key. A call runs its handler at most once, and fails with its method's error or with
   * `ShardCallFailed`. `timeout` is for calls; a stream's method takes its own.
   */
  readonly client: (key: string, options?: ShardCallOptions) => EntityClient<Rpcs, R>
}

/** The methods of one key, as `client` returns them. `R` is what they need. */
export type EntityClient<Rpcs extends Rpc.Any, R = never> = {
  readonly [Method in Rpcs as Method["_tag"]]: [Rpc.IsStream<Method, Method["_tag"]>] extends [never]
    ? (
        payload: Rpc.PayloadConstructor<Method>
      ) => Effect.Effect<Rpc.Success<Method>, Rpc.Error<Method> | ShardCallFailed, R>
    : (
        payload: Rpc.PayloadConstructor<Method>,
        options?: ShardStreamOptions<Effect.Effect<void>>
      ) => Stream.Stream<Rpc.SuccessChunk<Method>, Rpc.ErrorExit<Method> | ShardCallFailed, R>
}

/** The handlers of one key. Each may also pass on the failure of its own call or read. */
export type EntityHandlers<Rpcs extends Rpc.Any> = {
  readonly [Method in Rpcs as Method["_tag"]]: [Rpc.IsStream<Method, Method["_tag"]>] extends [never]
    ? (payload: Rpc.Payload<Method>) => Effect.Effect<Rpc.Success<Method>, HandlerError<Method>, unknown>
    : (
        payload: Rpc.Payload<Method>,
        subscription: Pick<ShardSubscription<unknown, Rpc.SuccessChunk<Method>>, "last" | "resume">
      ) => Stream.Stream<Rpc.SuccessChunk<Method>, HandlerError<Method>, unknown>
}

type HandlerError<Method> = Rpc.ErrorExit<Method> | ShardCallFailed | ShardReadFailed

type ServicesOf<Handler> = Handler extends (...args: never) => infer Handled
  ? Handled extends Effect.Effect<unknown, unknown, infer R>
    ? R
    : Handled extends Stream.Stream<unknown, unknown, infer R>
      ? R
      : never
  : never

/** Options of a kind's `entities`. `Method` is the name of any of its methods. */
export interface EntityOptions<Method extends string = never> {
  /** How long an entity may have no call and no open stream before it is closed. It may be infinite. Default 1 min. */
  readonly idle?: TimeInput | undefined
  /**
   * How many entities of all kinds a process keeps. To build another of this kind, it closes those that have been idle
   * longest. Default 250,000.
   */
  readonly limit?: number | undefined
  /** The methods that skip their key's queue. They run beside each other, and beside the key's other calls and alarm. */
  readonly concurrent?: ReadonlyArray<Method> | undefined
  /** How many alarms of this kind a process runs at a time, over all its shards. Default 1,000. */
  readonly alarmsAtOnce?: number | undefined
}

/** A time of day. A number is in ms since 1970. */
export type AlarmTime = Date | DateTime.DateTime | number

/** What an entity has beside its handlers, so that it is woken at a deadline. */
export interface EntityAlarm<R = unknown> {
  /**
   * The entity's next deadline, if it has one. It is read after the build and after each call. With an `EntityState`,
   * work it out from `current` alone, because each update stores it.
   */
  readonly alarmAt: () => AlarmTime | null | undefined
  /** Runs in the key's turn, at least once, after `alarmAt` has passed. It must clear or change `alarmAt`. */
  readonly alarm: () => Effect.Effect<unknown, unknown, R>
}

/** The option of `entities` for entities that keep their deadlines in your own tables. */
export interface AlarmOptions<R = Scope.Scope> {
  /**
   * Loads the stored deadlines up to `until`, including those that have passed. It runs when the shard starts, and
   * about every 5 min. Keys of other shards are ignored.
   */
  readonly alarms: (
    until: Date
  ) => Effect.Effect<Iterable<{ readonly key: string; readonly at: AlarmTime }>, unknown, R>
}

/** A method may have the name of a member of an alarm. Its kind then has no alarms. */
type AlarmMembers<Rpcs extends Rpc.Any> = [Rpcs["_tag"] & keyof EntityAlarm] extends [never] ? keyof EntityAlarm : never

type AnyHandlers<Rpcs extends Rpc.Any> = EntityHandlers<Rpcs> & Partial<Pick<EntityAlarm, AlarmMembers<Rpcs>>>

export type NoSourceOfAlarm = "an alarm needs stored state (EntityState.open) or the option alarms"

/**
 * What is wrong with an entity's alarm, or `unknown`. As the type of `this`, it stands in the first line of the
 * compiler's error. `Members` are those of the alarm that the handlers have, and `Given` names the options.
 */
type AlarmProblem<Handlers, Members, R, Given> = [keyof EntityAlarm] extends [Members]
  ? [Handlers] extends [EntityAlarm]
    ? [Extract<R, EntityBuild> | Extract<Given, "alarms">] extends [never]
      ? NoSourceOfAlarm
      : unknown
    : unknown
  : [Members | Extract<Given, "alarms">] extends [never]
    ? unknown
    : "an alarm needs the entity's members alarm and alarmAt"

type EntitiesNeed<Handlers, Own> = ServicesOf<Handlers[keyof Handlers]> | Own | ShardLease | Scope.Scope

/** What `run` uses to serve a kind with `rpcs`. `Own` is what only the `run` of this kind has. */
export interface KindEntities<Rpcs extends Rpc.Any, Own = never> {
  /** Returns its argument, so that the compiler checks the handlers and knows the types of their parameters. */
  readonly of: <Handlers extends AnyHandlers<Rpcs>>(handlers: Handlers) => Handlers
  /**
   * Serves the shard's keys until the scope closes, and returns at once. `build` makes a key's handlers at its first
   * call, in a scope that closes when the key is idle or its shard leaves. A key's calls run one at a time, unless they
   * are `concurrent`, each in its own scope. An entity with an alarm needs an `EntityState`, or the option `alarms`. An
   * invalid option is a defect (`OptionInvalid`).
   */
  readonly entities: <
    Handlers extends AnyHandlers<Rpcs>,
    R = never,
    R2 = never,
    Given extends keyof (EntityOptions & AlarmOptions) = never
  >(
    this: NoInfer<AlarmProblem<Handlers, keyof Handlers & AlarmMembers<Rpcs>, R, Given>>,
    build: (key: string) => Effect.Effect<Handlers, unknown, R>,
    options?: EntityOptions<Rpcs["_tag"]> & Partial<AlarmOptions<R2>> & { readonly [Option in Given]?: unknown }
  ) => Effect.Effect<void, never, Exclude<R, EntityBuild> | R2 | EntitiesNeed<Handlers, Own>>
}
