/** Options of `LeaseElection`. */
import { NodeId } from "@coterie/membership"
import { duration, Time, withDefault, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Schema } from "effect"

import type { ContenderTiming } from "./core/leaseContenderState.ts"
import { drift, guardMillisOf, leaseProblem } from "./leaseOptionFields.ts"

/** Options of `LeaseElection`. All nodes of one election need the same `name` and `drift`. */
export const LeaseElectionOptions = Schema.Struct({
  /** This node's id, different on every node. */
  self: NodeId,
  /** The name of the election in the store, 1 to 256 characters. Default `leader`. */
  name: withDefault(Schema.NonEmptyString.check(Schema.isMaxLength(256)), "leader"),
  /**
   * How long a renewal lasts, 500 ms to 1 day. The leader renews after a third of it, and the others wait this long for
   * an unreachable leader. Default 10 s.
   */
  ttl: duration(10_000),
  /**
   * How long before the lease expires a leader stops. At least `ttl` × 2 × `drift` / (1 + `drift`). Default 5 % of
   * `ttl`.
   */
  guard: Schema.optionalKey(Time),
  /** How fast or slow any clock may run, as a fraction from 0 to 0.1. Default 0.025. */
  drift,
  /**
   * How often a follower reads the lease, and so how soon it succeeds a leader that has resigned: 10 ms to `ttl`.
   * Default 5 % of `ttl`, and at most 1 s.
   */
  poll: Schema.optionalKey(Time),
  /**
   * How long a leader that has resigned waits before it campaigns again, unless another node has led since. Default
   * `ttl`.
   */
  cooldown: Schema.optionalKey(Time),
  /** How long a leader that resigns keeps renewing its lease while its work is ending. Default 10 s. */
  drain: duration(10_000),
  /** This node leads only in terms above this one, such as the last term of an earlier election. Default 0. */
  termsAbove: Schema.optionalKey(Schema.Natural),
  /**
   * How long a leader continues without the store while all its followers confirm it: above `ttl`, up to 1 day. It
   * needs `PeerCalls`, and the same `ttl` on all nodes. A node that has not followed the leader waits this long for its
   * lease. By default, no node leads without the store.
   */
  storeOutage: Schema.optionalKey(Time)
}).check(
  Schema.makeFilter((options) => {
    const { guardMillis, outageMillis, pollMillis, ttlMillis } = timingOf(options)
    const problem = leaseProblem("ttl", options)
    if (problem !== undefined) return problem
    if (guardMillis > ttlMillis / 3) return wrongOption(options, "guard", "must be at most a third of ttl")
    if (outageMillis !== undefined && !(outageMillis > ttlMillis && outageMillis <= 86_400_000))
      return wrongOption(options, "storeOutage", "must be longer than ttl, and 1 day at most")
    return pollMillis >= 10 && pollMillis <= ttlMillis
      ? undefined
      : wrongOption(options, "poll", "must be at least 10 ms and at most ttl")
  })
)
/** Options of `LeaseElection`. */
export type LeaseElectionOptionsInput = (typeof LeaseElectionOptions)["~type.make.in"]

interface TimingOptions {
  readonly ttl: Duration.Duration
  readonly guard?: Duration.Duration
  readonly drift: number
  readonly poll?: Duration.Duration
  readonly cooldown?: Duration.Duration
  readonly drain: Duration.Duration
  readonly storeOutage?: Duration.Duration
}

/**
 * How long nobody leads after a leader died: the others see its last renewal a poll late, wait for its end, and take
 * over within another poll.
 */
export const failOverOf = ({ drift, pollMillis, ttlMillis }: ContenderTiming): Duration.Duration =>
  Duration.millis(ttlMillis * (1 + drift) + 2 * pollMillis)

export const timingOf = ({
  cooldown,
  drain,
  drift,
  guard,
  poll,
  storeOutage,
  ttl
}: TimingOptions): ContenderTiming => ({
  ttlMillis: Duration.toMillis(ttl),
  guardMillis: guardMillisOf(ttl, guard),
  drift,
  pollMillis: poll === undefined ? Math.min(1000, Duration.toMillis(ttl) / 20) : Duration.toMillis(poll),
  cooldownMillis: Duration.toMillis(cooldown ?? ttl),
  drainMillis: Duration.toMillis(drain),
  ...(storeOutage && { outageMillis: Math.ceil(Duration.toMillis(storeOutage)) })
})
