/** When the planner acts, how far it goes, and how much it may spend. */

/** Settings of the planner; ratios are relative to a node's fair share. */
export interface PlannerSettings {
  /** Balancing starts when a node carries more than `1 + start` of its fair share, or less than `1 - 2 * start`. Default 0.10. */
  readonly start: number
  /** Once started, balancing goes on until no node carries more than `1 + settle`. Less than `start`. Default 0.05. */
  readonly settle: number
  /** Most moves of one plan; moves off nodes that must be emptied count, and come first. Default: a tenth of the shards, at least 10 and at most 10,000. */
  readonly maxMoves?: number
  /** Moves that may enter, and that may leave, one node in one wave. Default 256. */
  readonly movesPerNode: number
  /** How long to search, in loads compared: a measure that is the same on every machine. Default 300 million, some seconds. */
  readonly effort: number
  /** Plans for which a shard stays where it came to, unless it has to go; for planners with a memory. Default 10; 0 where moves cost next to nothing. */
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
