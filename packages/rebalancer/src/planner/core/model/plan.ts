/** A plan says what the planner decided, and why. */

/** Why there is nothing to move; the tags are also metric labels. */
export type NoPlanReason =
  /** No node carries load. */
  | { readonly _tag: "idle" }
  /** The nodes' loads are no further apart than allowed. */
  | { readonly _tag: "balanced"; readonly spread: number; readonly allowed: number }
  /** No node may take a shard. */
  | { readonly _tag: "noEligibleTarget" }
  /** No move would improve anything; `detail` says why, if the planner knows. */
  | { readonly _tag: "nothingToMove"; readonly detail?: string }

/**
 * Why a shard moves: nobody owns it or one of its wanted copies, its node has to be emptied, an operator pinned it, its
 * tenant may not be there, its copies share a failure domain, its node is over a limit, or it is better placed
 * elsewhere.
 */
export type MoveCause =
  | "orphaned"
  | "dead"
  | "removed"
  | "draining"
  | "pinned"
  | "tenant"
  | "domain"
  | "limit"
  | "balance"

/** One shard that changes its place. */
export interface ShardMove {
  readonly shard: number
  /** `leader` hands the lead to a node that has a copy; `replica` moves a copy, and the lead with it when `from` leads. */
  readonly kind: "leader" | "replica"
  /** The node that gives; undefined for a shard that nobody owns, and for a copy that is added. */
  readonly from: string | undefined
  readonly to: string
  readonly cause: MoveCause
}

/** A copy to remove, because its shard has more than it should. If the copy leads, hand its leadership over first. */
export interface ShardDrop {
  readonly shard: number
  /** The shard's name, if the snapshot has names. */
  readonly name?: string
  readonly node: string
  /** How many copies the shard should have. */
  readonly wanted: number
}

/** How full a node is: the largest of its loads as a part of its fair share; 1 is exactly fair. */
export interface Fullness {
  readonly before: number
  readonly after: number
}

/** A move with what it does. */
export interface PlannedShardMove extends ShardMove {
  /** The shard's name, if the snapshot has names. */
  readonly name?: string
  /** How many copies the shard should have, if the snapshot says so. */
  readonly wanted?: number
  /** Moves of one wave may run at once; a wave starts when the one before it is done. From 0. */
  readonly wave: number
  /** How full the giving node is before and after this move, with all earlier ones done; undefined when nobody gives. */
  readonly source: Fullness | undefined
  /** The same for the node that gets the shard. */
  readonly target: Fullness
}

/** How one kind of load is spread over the active nodes. */
export interface DimensionBalance {
  readonly dimension: string
  /** The fullest node's part of its fair share, now and with every move done. */
  readonly before: number
  readonly after: number
  /** No placement can be better than this: shards cannot be cut. */
  readonly bound: number
}

/** Why a node stays hot. */
export type StayReason =
  /** One shard alone is this part of a fair share: wherever it goes it is too much. Split its keys. */
  | { readonly _tag: "oneShard"; readonly shard: number; readonly name?: string; readonly share: number }
  /** The rest follows in later plans; this one has as many moves as it may. */
  | { readonly _tag: "laterPlan" }
  /** Its shards are pinned, moving, recently moved, or waiting for a repair. */
  | { readonly _tag: "shardsRest"; readonly shards: number }
  /** It may be noise; the next readings tell. */
  | { readonly _tag: "uncertain" }
  /** Moving any of its shards would gain too little, or break a rule such as a limit or a failure domain. */
  | { readonly _tag: "noBetterHome" }

/** A node that carries too much even with every move done. */
export interface HotNode {
  readonly node: string
  readonly dimension: string
  /** Its part of a fair share. */
  readonly ratio: number
  readonly reason: StayReason
}

/** The moves, in the order in which they should be made, or why there are none. */
export interface Plan {
  readonly moves: ReadonlyArray<ShardMove>
  /**
   * Surplus copies. The moves assume that these are gone. Absent unless the snapshot says how many copies its shards
   * should have.
   */
  readonly drops?: ReadonlyArray<ShardDrop>
  /** Shards whose load in the snapshot is too low, because it has started again after a move. Absent if there are none. */
  readonly catchingUp?: ReadonlyArray<number>
  /** Why nothing moves; undefined when a copy moves or is dropped. */
  readonly rest: NoPlanReason | undefined
}

/** A plan that says what it achieves. */
export interface ExplainedPlan extends Plan {
  /** Equal for equal snapshots and settings. */
  readonly id: string
  readonly moves: ReadonlyArray<PlannedShardMove>
  /** Moves that were left for later plans, as this one has as many as it may. */
  readonly remaining: number
  readonly balance: ReadonlyArray<DimensionBalance>
  readonly hot: ReadonlyArray<HotNode>
  /** Copies that have nowhere to go: one that should leave `node`, or without `node` one that is missing. */
  readonly stranded: ReadonlyArray<{
    readonly shard: number
    readonly name?: string
    readonly node: string | undefined
  }>
  /** Active nodes that neither give nor take, since the load of one of their shards is not a number. */
  readonly unreadable: ReadonlyArray<string>
}
