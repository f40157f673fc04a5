/** These types describe the input and the goals of the planner that spreads the leaders of consensus groups. */
import type { SnapshotNode } from "../model/snapshot.ts"

/** A group with one leader among its voters, such as a NATS stream. */
export interface LeaderGroup {
  readonly id: string
  /** The node that leads; undefined while nobody does. */
  readonly leader: string | undefined
  readonly voters: ReadonlyArray<string>
  /** Writes per second; the leader carries them. */
  readonly writes: number
  /** What a write costs in milliseconds, by the node that would lead. A voter without a number gets no leader. */
  readonly writeMillis: Readonly<Record<string, number>>
  /**
   * Whether the group is in the cooldown after a handover. Its leader then moves only if it must. Default: for ten
   * rounds after the planner has seen a plan or a drain move it.
   */
  readonly isResting?: boolean | undefined
}

/**
 * Groups and nodes at one moment. Only `active` nodes get leaders, and nodes that are not named here neither give nor
 * get any.
 */
export interface LeaderReading {
  readonly groups: ReadonlyArray<LeaderGroup>
  readonly nodes: ReadonlyArray<Pick<SnapshotNode, "condition" | "id">>
}

/** How far from its best place a leader may be. */
export interface LeaderSettings {
  /** Milliseconds that a write may cost more than at the group's best place. At least 0. */
  readonly maxDetour: number
}

/**
 * Why a leader should move: its node drains, writes cost more there than `maxDetour` allows, its node leads too many
 * groups, or has too many writes.
 */
export type LeaderHandOverCause = "draining" | "detour" | "leaders" | "writes"

/** A leader that should move. */
export interface LeaderHandOver {
  readonly group: string
  readonly from: string
  readonly to: string
  readonly cause: LeaderHandOverCause
}

/** Where leaders should be. */
export interface LeaderPlan {
  /**
   * The node that should lead, by group; the present leader where nothing should change. Groups that nobody leads are
   * left out.
   */
  readonly wanted: ReadonlyMap<string, string>
  /** The groups whose leader should move, in the order of the reading. */
  readonly handOvers: ReadonlyArray<LeaderHandOver>
  /** Groups whose leader should leave its node and that have no other place. */
  readonly stranded: ReadonlyArray<string>
}
