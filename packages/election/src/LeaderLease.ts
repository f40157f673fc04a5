/**
 * What a leader's running work may ask of the leadership that it relies on.
 *
 * `whileLeader` provides it. Work is interrupted when its leadership ends, but a process that stood still learns of that late: ask `check`
 * right before an effect that only a leader may have, and give the resource `token` so that it can refuse what comes too late.
 */
import { Context, type Duration, type Effect, Schema } from "effect"

import type { ListedVoters } from "./ChangingVoters.ts"

/** Leadership ended while work depended on it, or was never held when it was asked for. */
export class LeadershipLost extends Schema.TaggedError<LeadershipLost>()("LeadershipLost", {
  node: Schema.String,
  term: Schema.Int,
  leader: Schema.UndefinedOr(Schema.String)
}) {
  override get message(): string {
    return `${this.node} no longer leads term ${this.term}; the leader is ${this.leader ?? "unknown"}`
  }
}

/** One leadership of this node, from the moment it was won. */
export class LeaderLease extends Context.Service<
  LeaderLease,
  {
    readonly term: number
    /** Fencing token: no other leader ever has it, and each later leader's is higher. Undefined where the strategy has none. */
    readonly token: number | undefined
    /**
     * The earliest term since which this node has led without a gap, when that is not this one. A term may rise under the same leader: work then
     * starts again with a new lease, and what it kept under `continues` or later still counts.
     */
    readonly continues?: number | undefined
    /**
     * Draws a number for tokens that have room for a small one only: higher than every number of earlier leaders, and `term` where terms are small.
     * Undefined where there is no `token`; fails when leadership ends before the number is drawn.
     */
    readonly smallTerm?: Effect.Effect<number, LeadershipLost> | undefined
    /** `smallTerm`, but also above a number that the strategy's store may have forgotten. Undefined where the strategy cannot record one. */
    readonly smallTermAbove?: ((floor: number) => Effect.Effect<number, LeadershipLost>) | undefined
    /** How long an earlier leader may still lead, from the start of the work, because the store has forgotten it. Undefined counts as zero. */
    readonly overlap?: Duration.Duration | undefined
    /** The list of voters under which this term was won. Undefined where the strategy has none. */
    readonly voters?: ListedVoters | undefined
    /** How long no node had led when this leadership began, as during an outage of the store. Undefined counts as zero. */
    readonly vacancy?: Duration.Duration | undefined
    /** Fails once this leadership has ended, decided by the clock at the moment of the call. */
    readonly check: Effect.Effect<void, LeadershipLost>
    /** How long this leadership lasts unless it is renewed: zero once it ended, infinite where the strategy knows no deadline. */
    readonly remaining: Effect.Effect<Duration.Duration>
  }
>()("@coterie/election/LeaderLease") {}
