/** The options of the rebalancer: one schema holds the defaults and the ranges. */
import { Time, withDefault } from "@coterie/membership/options"
import { Duration, Schema } from "effect"

const between = (minimum: number, maximum: number) => Schema.Finite.check(Schema.isBetween({ minimum, maximum }))
const countBetween = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))
const durationBetween = (minimum: Duration.Duration, maximum: Duration.Duration) =>
  Time.check(
    Schema.makeFilter((value) =>
      Duration.between(value, { minimum, maximum })
        ? undefined
        : `expected a duration from ${Duration.format(minimum)} to ${Duration.format(maximum)}`
    )
  )
const weight = (value: number) => withDefault(Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)), value)

const LoadWeights = Schema.Struct({
  /** Per shard that the node leads. Default 1. */
  shards: weight(1),
  /** Per MiB of those shards. Default 1. */
  mebibytes: weight(1),
  /** Per write per second. Default 1. */
  writes: weight(1),
  /** Per read per second. Default 1. */
  reads: weight(1),
  /** Per recent query per second. Default 1. */
  queries: weight(1),
  /** Per millisecond of the worst 95th percentile. Default 0.001. */
  latencyMillis: weight(0.001)
})

/** The options of `Rebalancer.layerPlacement` and of the simpler planner `nodedbCompat`. */
export const RebalancerOptions = Schema.Struct({
  /** Time between two sweeps. The first sweep comes one interval after the start. 10 ms to 1 day, default 30 s. */
  interval: withDefault(durationBetween(Duration.millis(10), Duration.days(1)), Duration.seconds(30)),
  /**
   * While a node's CPU is above this, `layerPlacement` starts only moves that empty a node, and `nodedbCompat` starts
   * none. `layerPlacement` reads the node's `cpu`, or else its load in the dimension `cpu`, divided by its capacity. 0
   * to 1. Default: none, and 0.80 with `nodedbCompat`.
   */
  backpressureCpu: withDefault(between(0, 1), 0.8),
  /**
   * Only for `nodedbCompat`: the spread of the nodes' scores that counts as balanced, in percent of their mean. 0 to
   * 255, default 20.
   */
  imbalanceThresholdPercent: withDefault(countBetween(0, 255), 20),
  /**
   * Maximum number of moves of one shard's copies in one sweep, 0 to 1000. Default: no limit, and 1 with
   * `nodedbCompat`.
   */
  maxMovesPerGroup: withDefault(countBetween(0, 1000), 1),
  /**
   * Maximum number of moves in one sweep, 0 to 1000. `layerPlacement` counts those that are still running too. Default:
   * no limit, and 10 with `nodedbCompat`.
   */
  maxMovesTotal: withDefault(countBetween(0, 1000), 10),
  /** Only for `nodedbCompat`: what each kind of load adds to a node's score. Each weight is at least 0. */
  weights: withDefault(LoadWeights, LoadWeights.make({})),
  /** How long a sweep waits for each of its sources, such as the placement. 10 ms to 1 hour, default 10 s. */
  readTimeout: withDefault(durationBetween(Duration.millis(10), Duration.hours(1)), Duration.seconds(10)),
  /** Maximum number of moves in progress. Further moves are refused and counted. 1 to 100,000, default 256. */
  maxMovesPending: withDefault(countBetween(1, 100_000), 256),
  /** How many decisions are kept for `recent` and for a slow reader of `decisions`. 1 to 100,000, default 1000. */
  history: withDefault(countBetween(1, 100_000), 1000)
})
/** The options with every default filled in. */
export type RebalancerOptions = typeof RebalancerOptions.Type
/** Options of `Rebalancer` as written by the caller; all are optional. */
export type RebalancerOptionsInput = (typeof RebalancerOptions)["~type.make.in"]
