/** The migration dispatcher port, which carries out planned moves. */
import { NodeId } from "@coterie/membership"
import { Context, type Effect, Schema } from "effect"

/** A decision to move the leader of a shard's group to another node. */
export const PlannedMove = Schema.Struct({
  shard: Schema.Natural,
  /** The shard's name, if the snapshot has names. */
  name: Schema.optionalKey(Schema.String),
  /** The node that leads the group when the move is planned. */
  source: NodeId,
  target: NodeId,
  /** The group that serves the shard; the shard itself where shards have no groups. */
  group: Schema.Natural,
  /** `leader` hands leadership to a node that has a replica, and `replica` moves a replica. Absent if only leaders move. */
  kind: Schema.optionalKey(Schema.Literals(["leader", "replica"]))
})
/** A decision to move the leader of a shard's group to another node. */
export type PlannedMove = typeof PlannedMove.Type

/** A decision to add a replica on a node, or to drop the one that is there. */
export const ReplicaChange = Schema.Struct({
  kind: Schema.Literals(["add", "drop"]),
  shard: Schema.Natural,
  /** The shard's name, if the snapshot has names. */
  name: Schema.optionalKey(Schema.String),
  node: NodeId
})
/** A decision to add a replica on a node, or to drop the one that is there. */
export type ReplicaChange = typeof ReplicaChange.Type

/** The move was not carried out. The next sweep plans again, and backs off if the failure repeats. */
export class DispatchFailed extends Schema.TaggedError<DispatchFailed>()("DispatchFailed", {
  move: PlannedMove,
  detail: Schema.String,
  /** Nothing went wrong: the move was no longer wanted when its turn came. */
  isWithdrawn: Schema.optionalKey(Schema.Boolean),
  /** The dispatcher paces its own retries, so the loop does not back off from this move. Other repairs go first. */
  hasOwnBackoff: Schema.optionalKey(Schema.Boolean)
}) {
  override get message(): string {
    const { group, name, source, target } = this.move
    const moved = name === undefined ? `group ${group}` : `shard ${name}`
    return `${moved} was not moved from ${source} to ${target}: ${this.detail}`
  }
}

/** Carries out the moves that the rebalancer has planned. */
export class MigrationDispatcher extends Context.Service<
  MigrationDispatcher,
  {
    /** Carries the move out and returns when it is done. Fails with `DispatchFailed`; several moves may run at once. */
    dispatch(move: PlannedMove): Effect.Effect<void, DispatchFailed>
    /**
     * Carries out all moves of a sweep, for engines that move many shards with one command, and returns those that
     * failed. Without it, `dispatch` is called for each move.
     */
    dispatchAll?(moves: ReadonlyArray<PlannedMove>): Effect.Effect<ReadonlyArray<DispatchFailed>>
    /**
     * Adds a replica, and returns when it is there. A shard's first replica leads. Without this method, the loop adds
     * none, and warns.
     */
    addReplica?(change: ReplicaChange): Effect.Effect<void, Error>
    /**
     * Drops a replica, after handing its leadership over if it leads. Without this method, the loop drops none, and
     * warns.
     */
    dropReplica?(change: ReplicaChange): Effect.Effect<void, Error>
  }
>()("@coterie/rebalancer/MigrationDispatcher") {}
