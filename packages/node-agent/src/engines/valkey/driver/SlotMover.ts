/**
 * Moves slots job by job, and says what keeps them from moving. `MigrationDispatcher` is the same mover, for callers
 * that never change their mind.
 */
import type { DispatchFailed, PlannedMove } from "@coterie/rebalancer/internal/MigrationDispatcher"
import type { Placement } from "@coterie/rebalancer/internal/Placement"
import { Context, type Effect } from "effect"

import type { Precheck } from "./checkRights.ts"
import type { Readiness } from "./core/readiness.ts"
import type { ClusterUnreachable } from "./readCluster.ts"

/** Something that keeps slots from moving. */
export interface MoveProblem {
  /** The cause and the remedy. The text stays the same while the problem lasts. */
  readonly sentence: string
  /** True once the moves were given up. Until then the mover is waiting or trying again. */
  readonly isStuck: boolean
}

/**
 * Provide `true` to a reading of `Placement` and to its moves, and primaries without a replica get slots too. Default
 * false.
 */
export const AllowsNoReplica: Context.Reference<boolean> = Context.Reference(
  "@coterie/rebalancer/engine/valkey/AllowsNoReplica",
  { defaultValue: () => false }
)

/** Moves the slots of a Valkey or Redis Cluster. */
export class SlotMover extends Context.Service<
  SlotMover,
  {
    /**
     * Carries the moves out, and returns those that it did not. Runs `stillWanted` right before each job, and withdraws
     * the moves that its result rejects. A job that is running comes to its end.
     */
    move(
      moves: ReadonlyArray<PlannedMove>,
      stillWanted: Effect.Effect<(move: PlannedMove) => boolean>
    ): Effect.Effect<ReadonlyArray<DispatchFailed>>
    /**
     * What keeps this mover's slots from moving; undefined when nothing does. A mover that gave up says so for 10
     * minutes.
     */
    readonly problem: Effect.Effect<MoveProblem | undefined>
    /** Forgets earlier failures, so that the next moves are tried at once. */
    readonly forgetFailures: Effect.Effect<void>
    /**
     * Has the next snapshot of `Placement` measure loads for a second instead of `window`, because an operator is
     * waiting for moves.
     */
    readonly hurry: Effect.Effect<void>
    /**
     * A snapshot of `Placement` that waits for `window` only if a primary is busy and counts its load. `layerValkey`
     * always gives it.
     */
    readonly readPromptly?: Placement["Service"]["read"]
    /**
     * Slots among which a job has found a very large key. Snapshots of `Placement` pin them while their primary has
     * room.
     */
    readonly largeKeySlots: Effect.Effect<ReadonlyArray<{ readonly first: number; readonly last: number }>>
    /** A slot that another tool left open, with the remedy; undefined when there is none. */
    readonly openSlots: Effect.Effect<string | undefined, ClusterUnreachable>
    /** Which primaries get no slots, because they could not serve them as their source does. */
    readonly readiness: Effect.Effect<Readiness, ClusterUnreachable>
    /**
     * Why these shards cannot give all their slots away, such as the bytes that are missing; undefined when the others
     * can take them.
     */
    drainRefusal(shards: ReadonlySet<string>): Effect.Effect<string | undefined, ClusterUnreachable>
    /** The same, and all else that their moves need: versions, settings and permissions. */
    checkDrain(shards: ReadonlySet<string>): Effect.Effect<Precheck>
  }
>()("@coterie/rebalancer/engine/valkey/SlotMover") {}
