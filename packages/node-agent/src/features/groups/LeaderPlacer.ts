/** The feature that places leaders implements this interface, so that the reports about groups can show its decisions. */
import type { GroupStatus } from "@coterie/election"
import type { PlacementDecision } from "@coterie/locality"
import type { Effect } from "effect"

/** Places the leaders of groups, or advises where they should sit. */
export interface LeaderPlacer {
  /** Whether it moves leaders away from a draining node. */
  readonly evacuates: boolean
  /** The newest decision about each group. */
  readonly latest: Effect.Effect<ReadonlyMap<string, PlacementDecision>>
  /** Why a drain cannot move the group, if trying again is unlikely to help. */
  obstacleOf(group: string): string | undefined
  /** Expected ms of a write with each voter as leader. */
  scores(status: GroupStatus): Effect.Effect<Readonly<Record<string, number>> | undefined>
  /** Where it would move the group if this replica led, and after how many ms at the earliest. */
  nextMove(group: string, leader: string): Effect.Effect<{ readonly leader: string; readonly inMs: number } | undefined>
}
