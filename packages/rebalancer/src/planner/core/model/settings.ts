/** The settings say when the planner acts, how even it makes the load, and how much work it may do. */
import { requireKnown } from "@coterie/membership/internal/core/unknownAmong"

import { show } from "./shapes.ts"

/** Settings of the planner; ratios are relative to a node's fair share. */
export interface PlannerSettings {
  /**
   * Balancing starts when a node carries more than `1 + start` of its fair share, or less than `1 - 2 * start`. Default
   * 0.10.
   */
  readonly start: number
  /** Once started, balancing goes on until no node carries more than `1 + settle`. Less than `start`. Default 0.05. */
  readonly settle: number
  /**
   * Most moves of one plan; moves off nodes that must be emptied count, and come first. Default: a tenth of the shards,
   * at least 10 and at most 10,000.
   */
  readonly maxMoves?: number
  /**
   * Moves that may enter, and that may leave, one node in one wave. Any number may leave a dead or removed node.
   * Handovers and copies are counted separately. Default 256.
   */
  readonly movesPerNode: number
  /**
   * How long to search, in loads compared: a measure that is the same on every machine. Default 300 million, some
   * seconds.
   */
  readonly effort: number
  /**
   * Plans for which a shard stays where it came to, unless it has to go; for planners with a memory. Default 10; 0
   * where moves cost next to nothing.
   */
  readonly rest: number
  /** Chooses between equals. Equal snapshots, settings and seeds give equal plans. Default 1. */
  readonly seed: number
}

/** The defaults. */
export const defaultSettings: PlannerSettings = {
  start: 0.1,
  settle: 0.05,
  movesPerNode: 256,
  effort: 300e6,
  rest: 10,
  seed: 1
}

const isFraction = (value: number): boolean => typeof value === "number" && value >= 0

/** Looser than `PlannerOptions`: it refuses only values with which no plan would be right. */
const requirements: ReadonlyArray<readonly [keyof PlannerSettings, (value: number) => boolean, string]> = [
  ["start", isFraction, "a number of at least 0, such as 0.1 for 10 %"],
  ["settle", isFraction, "a number of at least 0, such as 0.05 for 5 %"],
  ["maxMoves", (value) => value >= 1, "a number of at least 1, or Infinity"],
  ["movesPerNode", (value) => value > 0, "a number of at least 1, or Infinity"],
  ["effort", (value) => value >= 0, "a number of at least 0, such as 300e6"]
]

/** A setting that is `undefined` has its default. Throws a `RangeError` for one that is not valid. */
export const withDefaults = (
  changes: Partial<PlannerSettings> | undefined,
  others: ReadonlyArray<string> = []
): PlannerSettings => {
  requireKnown("the planner", [...Object.keys(defaultSettings), "maxMoves", ...others], changes)
  const given = Object.entries<unknown>(changes ?? {}).filter(([, value]) => value !== undefined && value !== null)
  const settings: PlannerSettings = { ...defaultSettings, ...Object.fromEntries(given) }
  for (const [name, isValid, expected] of requirements) {
    const value = settings[name]
    if (value !== undefined && !isValid(value))
      throw new RangeError(`the planner's setting ${name} is ${show(value)}: it must be ${expected}`)
  }
  return settings
}
