/** The options of `Shards`: one schema holds the defaults and the ranges. */
import { duration, Time, timeProblem, withDefault } from "@coterie/membership/options"
import { Schema } from "effect"

import type { RunShard, ShardOwn } from "./shards/shardWork.ts"
import type { ShardState } from "./ShardState.ts"
import type { RunWithState } from "./standbys/promote.ts"

/** What the shards are called, and how many there are. */
export const shardSetOptions = {
  /** What these shards are called: 1 to 32 lower-case letters, digits and `._-`, the same in every process. */
  name: Schema.String.check(
    Schema.isPattern(/^[a-z][a-z0-9._-]{0,31}$/, {
      message: "must be 1 to 32 lower-case letters, digits and ._- and begin with a letter"
    })
  ),
  /** How many shards the keys are spread over, 1 to 1,000,000; the same in every process. Ten per process is a good start. */
  shards: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1_000_000 }))
}

/** The load of a shard now: one amount, or amounts by kind such as `{ connections: 120, bytes: 4e6 }`. Each is 0 or more. */
export type MeasureLoad = (shard: number) => number | Readonly<Record<string, number>>

const Load = Schema.declare(
  (input): input is "calls" | "count" | MeasureLoad =>
    input === "calls" || input === "count" || typeof input === "function",
  { expected: `"calls", "count" or a function` }
)

/** What this process takes part with, and how long things take. */
export const ShardsOptions = Schema.Struct({
  ...shardSetOptions,
  /** How much this process can carry compared with others, above 0 and up to 1000. Default 1. */
  capacity: withDefault(Schema.Finite.check(Schema.isGreaterThan(0), Schema.isLessThanOrEqualTo(1000)), 1),
  /**
   * What makes a shard hot, so that it leaves an overloaded process: `"calls"`, their number and the time that handlers compute; a function, which
   * is called for each shard here once per interval; or `"count"` for placement by number alone. Default `"calls"`.
   */
  load: withDefault(Load, "calls"),
  /** No shard comes here for its load while the event loop is busy for more than this part of the time, 0 to 1. Default 0.8. */
  backpressureCpu: withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })), 0.8),
  /** How long finalizers may take before the shard goes elsewhere all the same. Default 10 s. */
  handOver: duration("10 seconds"),
  /** How many processes the first placement waits for; without it, it waits for two intervals. */
  expect: Schema.optionalKey(Schema.Int.check(Schema.isGreaterThan(0))),
  /** How often a process renews its leases, the same in all of them. Leases last as long as the election's fail-over and two intervals. Default 1 s. */
  interval: duration("1 second"),
  /**
   * How long a silent process keeps its shards. Default: as long as leases last. Before you change how long they last, restart all processes with
   * `wait` at the longer of both times.
   */
  wait: Schema.optionalKey(Time),
  /** With `state`: how many other processes keep a warm copy of each shard, 0 to 10. Default 0: shards move warm, and are loaded anew after a crash. */
  standbys: withDefault(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 10 })), 0),
  /** The failure domain of this process, 1 to 64 characters. Standbys go to other zones, and reads stay in this one. */
  zone: Schema.optionalKey(Schema.String.check(Schema.isMinLength(1), Schema.isMaxLength(64))),
  /** With `state`: how long a move or `ready` waits for a copy to get warm, and how long `open`, `catchUp` and `fence` may take. Default 5 min. */
  warmUp: duration("5 minutes"),
  /** With `state`: how many copies this process loads at a time for moves and as standbys, 1 to 100. Shards that it owns load at once. Default 2. */
  loadsAtOnce: withDefault(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100 })), 2)
}).check(Schema.makeFilter((options) => timeProblem(options)))
/** The options with every default filled in. */
export type ShardsOptions = typeof ShardsOptions.Type

/** Options of `Shards.layer`. */
export type ShardsOptionsInput<R = ShardOwn> = (typeof ShardsOptions)["~type.make.in"] & {
  /**
   * The work of one shard. It starts once this process owns the shard and is interrupted when the shard leaves; a failure starts it again. It may
   * end early: its scope stays open while the shard is owned. Without `run` a process owns nothing, knows the owners and calls them.
   */
  readonly run?: RunShard<R>
}

/** Options of `Shards.layer` for shards that have state. At most 4,096 shards. */
export type StatefulShardsOptions<
  State,
  R = ShardOwn,
  R2 = never
> = (typeof ShardsOptions)["~type.make.in"] & {
  readonly state: ShardState<State, R2>
  /** As without `state`, but it starts only when the state is loaded, fenced and current. */
  readonly run: RunWithState<State, R>
}
