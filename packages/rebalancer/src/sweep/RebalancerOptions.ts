/** The options of the rebalancer: one schema holds the defaults and the ranges. */
import { Time, withDefault } from "@coterie/membership/internal/options"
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
/** By default, only the planner limits the moves. */
const moveLimit = withDefault(
  Schema.Number.check(
    Schema.makeFilter((value) =>
      value === Infinity || (Number.isInteger(value) && value >= 0 && value <= 1000)
        ? undefined
        : "expected a whole number from 0 to 1000"
    )
  ),
  Infinity
)

/** The options of `Rebalancer.layerPlacement`. */
export const RebalancerOptions = Schema.Struct({
  /** Time between two sweeps. The first sweep comes one interval after the start. 10 ms to 1 day, default 30 s. */
  interval: withDefault(durationBetween(Duration.millis(10), Duration.days(1)), Duration.seconds(30)),
  /**
   * While a node's `cpu` in the snapshot is above this, the loop starts only moves that empty a node. 0 to 1, default
   * 0.8. If you set it, it also applies to the load of the dimension `cpu` on nodes without a `cpu` of their own.
   */
  backpressureCpu: Schema.optionalKey(between(0, 1)),
  /** Maximum number of moves of one shard's copies in one sweep, 0 to 1000. Default: no limit. */
  maxMovesPerGroup: moveLimit,
  /** Maximum number of moves in one sweep, including those that are still running. 0 to 1000. Default: no limit. */
  maxMovesTotal: moveLimit,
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
