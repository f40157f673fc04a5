/** Options of `LeasedQuorumElection`, and the timing that follows from them. */
import { duration, OptionInvalid, Time, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Effect, Schema } from "effect"

import { drift, guardMillisOf, leaseProblem } from "../lease/leaseOptionFields.ts"
import type { LeasedQuorumTiming } from "./core/leasedQuorumState.ts"

/** Options of `LeasedQuorumElection`. Give every node the same options. They may differ during a rolling deploy. */
export const LeasedQuorumOptions = Schema.Struct({
  /** How long a vote is valid: 500 ms to 1 day, and longer than the heartbeat interval plus `guard`. Default 4 s. */
  lease: duration(4000),
  /**
   * How long before its votes expire a leader stops. At least `lease` × 2 × `drift` / (1 + `drift`). Default 5 % of
   * `lease`.
   */
  guard: Schema.optionalKey(Time),
  /** How fast or slow any clock may run, as a fraction from 0 to 0.1. Default 0.025. */
  drift,
  /** How long a candidate waits for each live member with a smaller id. Default 500 ms. */
  defer: duration(500),
  /**
   * How long a member with a smaller id must be alive before it takes over. A leader that has resigned also waits this
   * long before it campaigns again. Default 120 s.
   */
  cooldown: duration(120_000),
  /** How long a leader that resigns keeps renewing its lease while its work is ending. Default 10 s. */
  drain: duration(10_000),
  /** How often the node checks for expiry, bids and handovers. Default 100 ms. */
  poll: duration(100)
}).check(
  Schema.makeFilter((options) => {
    const leaseMillis = Duration.toMillis(options.lease)
    const guardMillis = guardMillisOf(options.lease, options.guard)
    const problem = leaseProblem("lease", options)
    if (problem !== undefined) return problem
    if (guardMillis * 2 >= leaseMillis) return wrongOption(options, "guard", "must be less than half of lease")
    return Duration.toMillis(options.poll) * 2 >= leaseMillis
      ? wrongOption(options, "poll", "must be less than half of lease")
      : undefined
  })
)
/** Options of `LeasedQuorumElection`. */
export type LeasedQuorumOptionsInput = (typeof LeasedQuorumOptions)["~type.make.in"]

/**
 * How long acceptors reserve their vote for the successor that a leader names, in ms. Enough for several round trips on
 * any network.
 */
const reserveMillis = 2000

/**
 * A lease must last from one renewal to the next: dies unless it is longer than a round of the transport plus the
 * guard.
 */
export const outlastsRound = (
  options: typeof LeasedQuorumOptions.Type,
  { intervalMillis }: { readonly intervalMillis: number }
): Effect.Effect<void> => {
  const leaseMillis = Duration.toMillis(options.lease)
  const leastMillis = intervalMillis + guardMillisOf(options.lease, options.guard)
  return leaseMillis > leastMillis
    ? Effect.void
    : Effect.die(
        new OptionInvalid({
          of: "LeasedQuorumElection",
          option: "lease",
          detail: `lease (${leaseMillis} ms) must be longer than a round of the transport plus guard (${leastMillis} ms)`
        })
      )
}

/**
 * How long nobody leads after a leader died: its votes end, the first candidate may wait for one that is preferred, and
 * its bid takes a round.
 */
export const failOverOf = (
  { defer, lease }: typeof LeasedQuorumOptions.Type,
  { intervalMillis }: { readonly intervalMillis: number }
): Duration.Duration => Duration.sum(Duration.sum(lease, defer), Duration.millis(intervalMillis))

/** The core's timing for these options over a transport's rounds. */
export const timingOf = (
  options: typeof LeasedQuorumOptions.Type,
  rounds: { readonly intervalMillis: number; readonly deadAfterMillis: number }
): LeasedQuorumTiming => ({
  heartbeatMillis: rounds.intervalMillis,
  deadAfterMillis: rounds.deadAfterMillis,
  leaseMillis: Duration.toMillis(options.lease),
  guardMillis: guardMillisOf(options.lease, options.guard),
  deferMillis: Duration.toMillis(options.defer),
  cooldownMillis: Duration.toMillis(options.cooldown),
  reserveMillis,
  drainMillis: Duration.toMillis(options.drain)
})
