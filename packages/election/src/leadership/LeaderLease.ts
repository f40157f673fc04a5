/**
 * The leadership that a leader's work relies on. `whileLeader` provides it.
 *
 * Work is interrupted when its leadership ends, but a process that was paused notices that late. So call `check` right
 * before an action that only the leader may take, and pass `token` to the resource so that it can reject late writes.
 */
import { Context, type Duration, type Effect, Schema } from "effect"

import type { ListedVoters } from "./ChangingVoters.ts"

/** Leadership ended while work depended on it, or this node was not the leader to begin with. */
export class LeadershipLost extends Schema.TaggedError<LeadershipLost>()("LeadershipLost", {
  node: Schema.String,
  term: Schema.Int,
  leader: Schema.UndefinedOr(Schema.String)
}) {
  override get message(): string {
    return `${this.node} no longer leads term ${this.term}; the leader is ${this.leader ?? "unknown"}`
  }
}

/** What an election remembers of the leases that earlier leaders gave out. */
export interface EarlierGrants {
  /** The last `smallTerm` that was allocated, or 0 if none was. Undefined if the election does not know. */
  readonly smallTerm: number | undefined
  /** How long those leases may still last, as their leaders recorded it. */
  readonly lasting: Duration.Duration
  /** False if a leader may have given out leases without a record. */
  readonly isComplete: boolean
  /**
   * The record says that all leases have ended, but is old enough to come from a backup. A leader that the store has
   * forgotten may then still be giving out leases. Undefined counts as false.
   */
  readonly mayBeRestored?: boolean | undefined
  /** `RunningGrants.holders`, as the last leader that gave out leases has recorded it. Undefined if that is not certain. */
  readonly holders?: string | undefined
}

/** What a leader records of the leases that it and earlier leaders have given out. */
export interface RunningGrants {
  readonly smallTerm: number
  /** How long all running leases may last. */
  readonly lasting: Duration.Duration
  /** A text that names all that may hold one, in ASCII. Undefined if that is unknown. A long text counts as unknown. */
  readonly holders?: string | undefined
}

/** For a leader that gives out leases of its own, which may outlast its term, as a coordinator of shards does. */
export interface Grants {
  /** Read it before you allocate a `smallTerm`. */
  readonly earlier: Effect.Effect<EarlierGrants, LeadershipLost>
  /** Returns once every later leader will know. Call it before the first lease of a term, and one call at a time. */
  record(running: RunningGrants): Effect.Effect<void, LeadershipLost>
}

/** The runs on this node that have stopped in order, and so hold no lease of a leader. It outlasts the process. */
export interface StopRecord {
  readonly read: Effect.Effect<ReadonlyArray<string>>
  /** Replaces the list. A failure is ignored. */
  write(runs: ReadonlyArray<string>): Effect.Effect<void>
}

/** A lease covers one period of this node's leadership. */
export class LeaderLease extends Context.Service<
  LeaderLease,
  {
    readonly term: number
    /**
     * Fencing token: no other leader ever has it, and each later leader's is higher. Undefined where the strategy has
     * none.
     */
    readonly token: number | undefined
    /**
     * The earliest term since which this node has led without a gap, if that is not the current term. The term can
     * increase under the same leader. Work then restarts with a new lease, and state that it kept in `continues` or a
     * later term is still valid.
     */
    readonly continues?: number | undefined
    /**
     * Allocates a number for tokens that only have room for a small one. It is higher than every number of earlier
     * leaders, and follows the clock in seconds. Undefined if there is no `token`. Fails if leadership ends before the
     * number is allocated.
     */
    readonly smallTerm?: Effect.Effect<number, LeadershipLost> | undefined
    /**
     * `smallTerm`, but also above a number that the strategy's store may have forgotten. Undefined where the strategy
     * cannot record one.
     */
    readonly smallTermAbove?: ((floor: number) => Effect.Effect<number, LeadershipLost>) | undefined
    /** Undefined where the strategy keeps no such record. */
    readonly grants?: Grants | undefined
    /**
     * How long an earlier leader may still lead, from the start of the work, because the store has forgotten it.
     * Undefined counts as zero.
     */
    readonly overlap?: Duration.Duration | undefined
    /** The list of voters under which this term was won. Undefined where the strategy has none. */
    readonly voters?: ListedVoters | undefined
    /**
     * How long the cluster had been without a leader when this leadership began, as during a store outage. Undefined
     * counts as zero.
     */
    readonly vacancy?: Duration.Duration | undefined
    /** Fails once this leadership has ended, decided by the clock at the moment of the call. */
    readonly check: Effect.Effect<void, LeadershipLost>
    /**
     * How long this leadership lasts unless it is renewed. Zero once it has ended, and infinite if the strategy has no
     * deadline.
     */
    readonly remaining: Effect.Effect<Duration.Duration>
  }
>()("@coterie/election/LeaderLease") {}
