/**
 * State that a shard keeps in memory, and that other processes keep copies of.
 *
 * The user's database is the only source of truth. Every copy follows the database through `catchUp`, even the owner's,
 * so a copy holds only committed data.
 */
import { type Effect, Schema, type Scope } from "effect"

/**
 * A copy could not catch up: `catchUp` failed or hung, or the copy was dropped meanwhile. A write before it stays
 * committed.
 */
export class CatchUpFailed extends Schema.TaggedError<CatchUpFailed>()("CatchUpFailed", {
  /** Name of the shards. */
  name: Schema.String,
  shard: Schema.Int,
  detail: Schema.String
}) {
  override get message(): string {
    return `shard ${this.shard} of ${this.name} could not catch up: ${this.detail}`
  }
}

/** A request as `read` sent it. */
export interface StateQuestion<Question = Schema.Json> {
  /** The key that led to this shard. */
  readonly key: string
  readonly question: Question
}

/** How to load the state of a shard, keep it current and read it. */
export interface ShardState<State, R = never> {
  /** Loads the state. It may take minutes, but must not block the event loop. The scope closes when the copy is dropped. */
  open(shard: number): Effect.Effect<State, unknown, R | Scope.Scope>
  /**
   * Applies everything that was committed before this call, and returns the position, a number that never decreases.
   * The state changes nowhere else. `"reopen"` drops the state and opens it again.
   */
  catchUp(state: State, shard: number): Effect.Effect<number | "reopen", unknown, R>
  /** Makes the database refuse writes with a lower token. A new owner runs it before its last `catchUp`. */
  fence?(shard: number, token: number): Effect.Effect<unknown, unknown, R>
  /** Answers a `read` at any copy, synchronously and without changing the state. */
  read?(state: State, asked: StateQuestion<unknown>): unknown
}

/** What the work of a shard gets from `state`. */
export interface OwnedState<State> {
  /** Holds every write of every earlier owner. */
  readonly state: State
  /** Runs a catch-up that starts after this call, and returns the position. Run it after a write, to apply that write. */
  readonly catchUp: Effect.Effect<number, CatchUpFailed>
}
