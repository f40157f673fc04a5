/** Options of `LeaseElection`. */
import { NodeId } from "@coterie/membership"
import { duration, Time, withDefault, wrongOption } from "@coterie/membership/options"
import { Duration, Schema } from "effect"

import type { ContenderTiming } from "./core/leaseContenderState.ts"
import { drift, guardMillisOf, leaseProblem } from "./lease/leaseOptionFields.ts"

/** Options of `LeaseElection` with their defaults and the rules between them. Nodes of one election may differ in all but `name` and `drift`. */
export const LeaseElectionOptions = Schema.Struct({
  /** This node's id, different on every node. */
  self: NodeId,
  /** Which election of those in the store; 1 to 256 characters. Default `leader`. */
  name: withDefault(Schema.NonEmptyString.check(Schema.isMaxLength(256)), "leader"),
  /**
   * How long a renewal makes the leader lead: renewed after a third of it, and what others wait for when a leader is silent. Default 10 s;
   * 500 ms to 1 day.
   */
  ttl: duration(10_000),
  /** How much earlier than `ttl` a leader stops. Default 5 % of `ttl`, which suits the default `drift`. */
  guard: Schema.optionalKey(Time),
  /** How far the rate of any clock may be from true, as a fraction. Default 0.025; 0 to 0.1. */
  drift,
  /**
   * How often a node that does not lead reads the lease, at the least: how soon it follows a leader that resigned. Default a twentieth of
   * `ttl`, 1 s at most; 10 ms to `ttl`.
   */
  poll: Schema.optionalKey(Time),
  /** How long a leader that resigned stands back, unless another has led since. Default `ttl`: every living node has looked by then. */
  cooldown: Schema.optionalKey(Time),
  /**
   * How long a leader that resigns renews its lease for work that does not end; then the lease runs out while the work still stops.
   * Default 10 s.
   */
  drain: duration(10_000),
  /**
   * This node leads only in terms above this one, such as the last term of an earlier election whose fencing tokens are still in use. Default 0.
   * etcd chooses the terms itself, so the first leader takes the lease over and over until they have risen that far.
   */
  termsAbove: Schema.optionalKey(Schema.Natural),
  /**
   * How long a leader goes on without the store, while all its followers confirm it over `PeerCalls`; above `ttl`, up to 1 day. A node that
   * has not followed the leader waits this long for its lease. By default no node leads without the store.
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

/** How long nobody leads after a leader died: the others see its last renewal a poll late, wait for its end, and take over within another poll. */
export const failOverOf = ({ drift, pollMillis, ttlMillis }: ContenderTiming): Duration.Duration =>
  Duration.millis(ttlMillis * (1 + drift) + 2 * pollMillis)

/** The core's timing for these options. */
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
