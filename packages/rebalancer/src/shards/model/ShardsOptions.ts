/** The options of shards: one schema holds the defaults and the ranges. */
import { duration, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Schema } from "effect"

/** What the shards are called, and how many there are. */
export const shardSetOptions = {
  /**
   * The name of this kind of shards: 1 to 32 lower-case letters, digits and `._-`. It must be the same in every
   * process, and `lead` cannot use it in the same store.
   */
  name: Schema.String.check(
    Schema.isPattern(/^[a-z][a-z0-9._-]{0,31}$/, {
      message: "must be 1 to 32 lower-case letters, digits and ._- and begin with a letter"
    })
  ),
  /**
   * The number of shards, 1 to 1,000,000. It must be the same in every process. Ten shards for each process is a good
   * start.
   */
  shards: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1_000_000 }))
}

/**
 * The load of a shard now: one amount, or amounts by kind such as `{ connections: 120, bytes: 4e6 }`. Each is 0 or
 * more.
 */
export type MeasureLoad = (shard: number) => number | Readonly<Record<string, number>>

const Load = Schema.declare(
  (input): input is "calls" | "count" | MeasureLoad =>
    input === "calls" || input === "count" || typeof input === "function",
  { expected: `"calls", "count" or a function` }
)

/** Options of shards: how this process takes part, and the timing. */
export const ShardsOptions = Schema.Struct({
  ...shardSetOptions,
  /** The old number of shards, when you change `shards`. Stop all processes first. */
  previousShards: Schema.optionalKey(shardSetOptions.shards),
  /** How much this process can carry compared with the others, above 0 and up to 1000. Default 1. */
  capacity: withDefault(Schema.Finite.check(Schema.isGreaterThan(0), Schema.isLessThanOrEqualTo(1000)), 1),
  /**
   * How a shard's load is measured. `"calls"` counts calls and the processor time of their handlers, and also open
   * streams and connections once the cluster has 100. `"count"` ignores load. A function of the shard returns one
   * number, or several such as `{ users: 120, bytes: 4e6 }`; it moves shards even off an idle processor. Default
   * `"calls"`.
   */
  load: withDefault(Load, "calls"),
  /** This process takes no hot shard while its event loop is busier than this, 0 to 1. Default 0.8. */
  backpressureCpu: withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })), 0.8),
  /** How long a shard's calls, and then its work, may take to end when the shard leaves. Default 10 s. */
  handOver: duration("10 seconds"),
  /**
   * How many processes the first placement waits for. Without it, the placement waits for two renewals of the shards'
   * leases, except in a lone process on SQLite or a lone agent.
   */
  expect: Schema.optionalKey(Schema.Int.check(Schema.isGreaterThan(0))),
  /**
   * How often a process renews its shards' leases. It must be the same in every process. A lease lasts for the
   * election's failover time plus two intervals. Default 1 s.
   */
  interval: duration("1 second"),
  /**
   * With `state`: how many other processes keep a copy of each shard, 0 to 10. The largest number among the processes
   * counts. Default 0.
   */
  standbys: withDefault(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 10 })), 0),
  /**
   * The failure domain of this process, 1 to 64 characters. Standbys go to other zones if possible, and reads prefer
   * this zone.
   */
  zone: Schema.optionalKey(Schema.String.check(Schema.isMinLength(1), Schema.isMaxLength(64))),
  /**
   * With `state`: how long a move or `ready` waits for a warm copy, and how long `open`, `catchUp` and `fence` may
   * take. After a timeout, the state is opened again with twice the time. Default 5 min.
   */
  warmUp: duration("5 minutes"),
  /**
   * With `state`: how many copies this process loads at a time, 1 to 100. Owned and orphaned shards load immediately.
   * Default 2.
   */
  loadsAtOnce: withDefault(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100 })), 2)
}).check(Schema.makeFilter((options) => timeProblem(options)))
/** The options with every default filled in. */
export type ShardsOptions = typeof ShardsOptions.Type
