/** One schema holds the planner's options, with their defaults and ranges. */
import { withDefault, wrongOption } from "@coterie/membership/internal/options"
import { Schema } from "effect"

import { defaultSettings } from "./core/model/settings.ts"

const between = (minimum: number, maximum: number) => Schema.Finite.check(Schema.isBetween({ minimum, maximum }))
const countBetween = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))

/** These options say when the planner acts, how even it makes the load, and how much it may move at a time. */
export const PlannerOptions = Schema.Struct({
  /**
   * Balancing starts when a node exceeds its fair share by this fraction, or falls short of it by twice as much. 0.01
   * to 10, default 0.10.
   */
  start: withDefault(between(0.01, 10), defaultSettings.start),
  /**
   * Balancing continues until no node exceeds its fair share by this fraction. It must be below `start`. 0.005 to 10,
   * default 0.05.
   */
  settle: withDefault(between(0.005, 10), defaultSettings.settle),
  /**
   * Maximum number of moves in one plan, 1 to 1,000,000. If you set it, it also limits the moves in progress. Default:
   * a tenth of the shards, at least 10 and at most 10,000.
   */
  maxMoves: Schema.optionalKey(countBetween(1, 1_000_000)),
  /**
   * How many moves may enter one node at a time, and how many may leave it unless it is dead or removed. Handovers and
   * copies are counted separately. Repairs spread over the nodes that have a turn left. 1 to 100,000. Default 256.
   */
  movesPerNode: withDefault(countBetween(1, 100_000), defaultSettings.movesPerNode),
  /** Breaks ties. The same snapshot, options and seed give the same plan on every machine. Default 1. */
  seed: withDefault(Schema.Int, defaultSettings.seed)
}).check(
  Schema.makeFilter(({ settle, start }) =>
    settle < start
      ? undefined
      : wrongOption(
          { settle },
          "settle",
          `must be less than start (${start})`,
          "otherwise every balance would start the next one"
        )
  )
)
/** The options with every default filled in. */
export type PlannerOptions = typeof PlannerOptions.Type
/** Options of `Planner` as written by the caller; all are optional. */
export type PlannerOptionsInput = (typeof PlannerOptions)["~type.make.in"]
