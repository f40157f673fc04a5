/**
 * Keeps the agents' loops away from a node that `coterie restart` is restarting, and makes the restart wait for moves
 * that have begun.
 */
import { Context, Data, type Effect } from "effect"

/** A change that gives something to nodes, or takes something from them. */
export interface RunningMove {
  /** Names of members, addresses or ids of agents. Default: all nodes. */
  readonly nodes?: ReadonlyArray<string> | undefined
  /** What a restart prints while it waits, such as "slots are moving". */
  readonly what: string
}

/** A move has not begun, because one of its nodes is in its turn. */
export class InTurn extends Data.TaggedError("InTurn")<{ readonly detail: string }> {}

/** A node is in its turn from before its handover until it is back and checked. */
export class Turns extends Context.Service<
  Turns,
  {
    /** Every name of the nodes that are in their turn. It may be 1 s old, so it is only for planning. */
    readonly nodes: Effect.Effect<ReadonlySet<string>>
    /**
     * The same names, as the agents' leader gives them now. Undefined if no leader responds, or if it cannot read the
     * restart.
     */
    readonly confirmed: Effect.Effect<ReadonlyArray<string> | undefined>
    /** Says why a move of these nodes must wait, or returns `undefined`. It asks the agents' leader. */
    whyNotNow(nodes: RunningMove["nodes"]): Effect.Effect<string | undefined>
    /** Runs the step unless one of the move's nodes is in its turn. A restart waits until the step has ended. */
    guard<A, E, R>(move: RunningMove, step: Effect.Effect<A, E, R>): Effect.Effect<A, E | InTurn, R>
    /** Adds a source of moves that outlast one step. A restart waits while any agent reports one that concerns its turn. */
    register(moves: Effect.Effect<ReadonlyArray<RunningMove>>): Effect.Effect<void>
    /** Says which move the current turn must wait for, or returns `undefined`. It asks all agents. */
    readonly obstacle: Effect.Effect<string | undefined>
  }
>()("@coterie/node-agent/features/drain/Turns") {}
