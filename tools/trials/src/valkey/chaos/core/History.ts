/**
 * What a run did and observed. Times are milliseconds since the run began, all by the trial's own clock. Shards are
 * indexes.
 */

/** The time in which an order took effect. */
interface Asked {
  readonly askedAt: number
  readonly answeredAt: number
}

/** An order to drain a shard. */
export interface DrainOrder extends Asked {
  readonly _tag: "Drain"
  readonly shard: number
  /** Used memory over `maxmemory` of the shard's primary when the order was given. */
  readonly fill: number
  /** The same for every other primary that had slots. */
  readonly otherFills: ReadonlyArray<number>
  /** What the agent said, if it refused the order. */
  readonly refusal?: string
}

/** An operator's order to the agents. */
export type Order =
  | DrainOrder
  | (Asked & { readonly _tag: "Undrain"; readonly shard: number })
  | (Asked & { readonly _tag: "Pause" | "Resume" })

/** A migration job, as a server lists it. It began between `unlistedAt` and `listedAt`. */
export interface Job {
  readonly from: number
  readonly to: number
  readonly slots: number
  readonly unlistedAt: number
  readonly listedAt: number
  /** When it was last seen running, if ever. */
  readonly runningAt?: number
  readonly isCompleted: boolean
}

/** A server that took a shard over between `unseenAt` and `seenAt`. */
export interface Promotion {
  readonly shard: number
  readonly address: string
  readonly unseenAt: number
  readonly seenAt: number
}

/** A drain that a missing right held up. */
export interface StuckMove {
  readonly right: string
  /** Time until the status of every agent named the right; absent if that never happened. */
  readonly namedAfterMillis?: number
  /** Whether an agent still named the right at the end of the run, long after it was given back. */
  readonly isStillNamed: boolean
}

/** What became of the writers' keys. */
export interface Writes {
  readonly acknowledged: number
  /** Acknowledged writes that the cluster did not have at the end. */
  readonly lost: number
  /** Writes that a server answered with `OOM`. */
  readonly refused: number
  /** Calls of a function that the server did not have. */
  readonly lacking: number
  /** Keys that were gone or had another size at the end. */
  readonly keysDamaged: number
}

/** A whole run. */
export interface History {
  /** In the order in which they were given; they never overlap. */
  readonly orders: ReadonlyArray<Order>
  /** In the order in which they were first listed. */
  readonly jobs: ReadonlyArray<Job>
  readonly stuck: ReadonlyArray<StuckMove>
  /** Each time that a shard was seen to have lost its last slot. */
  readonly emptied: ReadonlyArray<{ readonly shard: number; readonly at: number }>
  /** Drains that the run waited for in vain. */
  readonly unfinished: ReadonlyArray<{ readonly shard: number; readonly slotsLeft: number }>
  readonly writes: Writes
  readonly evictedKeys: number
  /** Oldest first. */
  readonly promotions: ReadonlyArray<Promotion>
  /**
   * The failovers in the agents' history at the end, oldest first. The cause is `locality` for placement, and
   * `operator` for an order.
   */
  readonly recorded: ReadonlyArray<{ readonly address: string; readonly cause: string | undefined }>
  /** What else the run waited for in vain, such as "the new shard got no slots". */
  readonly missed: ReadonlyArray<string>
  /** The most ranges that the slot map had. */
  readonly rangesMax: number
  /** The most used memory over `maxmemory` that a primary had. */
  readonly fillMax: number
}
