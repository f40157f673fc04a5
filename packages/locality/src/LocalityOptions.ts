/** The options of leader locality: one schema holds the defaults, the ranges and the relations between them. */
import { duration, withDefault, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Schema } from "effect"

import type { adjustableOptions } from "./placement/core/adjustableOptions.ts"
import { usualGainLimits } from "./placement/core/policy/neededGain.ts"
import { LocalityMode } from "./placement/PlacementDecision.ts"

const count = (value: number, maximum: number) =>
  withDefault(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum })), value)

const share = (value: number) => withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })), value)

const off = withDefault(Schema.Boolean, false)

/**
 * The name of a policy that places leaders. `nearestPeer` uses only the leader's own round trips. `quorumLatency` uses
 * the round trips between all voters. `staticPreference` follows a list.
 */
export const PolicyName = Schema.Literals(["nearestPeer", "quorumLatency", "staticPreference"])
/** Name of a policy. */
export type PolicyName = typeof PolicyName.Type

/**
 * These options say how leaders are watched and moved. Give all nodes the same options, although nothing breaks if they
 * differ.
 */
export const LocalityOptions = Schema.Struct({
  /**
   * The time between two passes over all groups, 10 ms to 1 day. The first pass comes within a second of the start.
   * Default 90 s.
   */
  interval: duration("90 seconds"),
  /** With `nearestPeer`: a leader is badly placed if its nearest voter is farther away than this. Default 100 ms. */
  rttThreshold: duration("100 millis"),
  /**
   * How long a group is left alone after each attempt to move it. The nodes keep this in memory, and share it over
   * `RowExchange`. Default 10 min.
   */
  cooldown: duration("10 minutes"),
  /**
   * The minimum pause after an attempt that missed its target. Engines may refuse writes for up to 10 s then. Default
   * 15 s.
   */
  failureFreeze: duration("15 seconds"),
  /** The timeout of one round of probes of a voter. Default 3 s. */
  probeTimeout: duration("3 seconds"),
  /** The number of probes of each voter in one round, 1 to 20. The fastest one counts. Default 3. */
  probesPerRound: count(3, 20),
  /** The pause between two probes of one voter. Default 50 ms. */
  probeSpacing: duration("50 millis"),
  /** How many groups are read and measured at a time, and the most that a drain moves at a time, 1 to 256. Default 16. */
  groupConcurrency: count(16, 256),
  /** How many voters are probed at a time, 1 to 64. Default 8. */
  probeConcurrency: count(8, 64),
  /** The timeout for reading and measuring one group. It must be longer than `probeTimeout`. Default 15 s. */
  evaluationTimeout: duration("15 seconds"),
  /** How long a transfer and its verification may take before it fails with `TimedOut`. Default 60 s. */
  transferTimeout: duration("60 seconds"),
  /** `advise` only reports what it would do, and `act` also moves leaders. Default `advise`. */
  mode: withDefault(LocalityMode, "advise"),
  /** The rule that chooses the leader. Default `quorumLatency`. */
  policy: withDefault(PolicyName, "quorumLatency"),
  /** Except with `nearestPeer`: how many passes in a row must want the same transfer, 1 to 1000. Default 3. */
  persistenceRounds: count(3, 1000),
  /** Except with `nearestPeer`: how long the same transfer must be wanted. Default 60 s. */
  persistence: duration("60 seconds"),
  /**
   * Except with `nearestPeer`: how long no transfer starts after the leader has changed or was first seen. Default 60
   * s.
   */
  settle: duration("60 seconds"),
  /**
   * Except with `nearestPeer`: how many attempts all nodes together may make in 24 h before the group is frozen, 1 to 32.
   * Default 3.
   */
  attemptsPerDay: count(3, 32),
  /**
   * With `quorumLatency`: how soon a transfer must win back its cost. Otherwise the group is frozen for 24 h. Default 1
   * h.
   */
  payback: duration("1 hour"),
  /**
   * Except with `nearestPeer`: the minimum time between two attempts to move a leader off a draining node. Default 30
   * s.
   */
  evacuationInterval: duration("30 seconds"),
  /** With `quorumLatency`: the minimum time that a move must save for each operation. Default 5 ms. */
  minGain: duration(usualGainLimits.gainMillis),
  /** With `quorumLatency`: the minimum saving as a share of an operation's current time, 0 to 1. Default 0.05. */
  minGainRatio: share(usualGainLimits.gainRatio),
  /** With `quorumLatency`: the share of operations that need a quorum, 0 to 1. Default 1. */
  quorumShare: share(1),
  /** With `quorumLatency`: how many measurements a link needs before it counts, 1 to 8. Default 3. */
  minRounds: count(3, 8),
  /** With `quorumLatency`: uses estimates for links that no node has measured. Default false. */
  allowEstimated: off,
  /**
   * With `quorumLatency`: lets an engine that cannot name a target choose the next leader, if that gains time on
   * average. Default false.
   */
  allowUntargeted: off,
  /**
   * Except with `nearestPeer`: moves nothing while any voter is unreachable. Otherwise, moves stop only when the quorum
   * has no voter to spare. Default false.
   */
  strictAllReachable: off,
  /** With `staticPreference`: up to 100 replica ids, the most preferred first. Default: none. */
  preference: withDefault(Schema.Array(Schema.String).check(Schema.isMaxLength(100)), []),
  /** How many decisions are kept for `recent` and for a slow reader of `decisions`, 1 to 100,000. Default 1000. */
  history: count(1000, 100_000)
}).check(
  Schema.makeFilter((options) => {
    const endless = Object.entries(options).find(
      ([, value]) => Duration.isDuration(value) && !(Duration.isFinite(value) && !Duration.isNegative(value))
    )
    if (endless !== undefined)
      return wrongOption<Readonly<Record<string, unknown>>>(options, endless[0], "must be finite and not negative")
    if (!Duration.between(options.interval, { minimum: Duration.millis(10), maximum: Duration.days(1) })) {
      return wrongOption(options, "interval", "must be 10 ms to 1 day")
    }
    if (Duration.isZero(options.probeTimeout)) return wrongOption(options, "probeTimeout", "must be more than 0")
    return Duration.isLessThan(options.probeTimeout, options.evaluationTimeout)
      ? undefined
      : wrongOption(options, "evaluationTimeout", "must be longer than probeTimeout")
  })
)
/** How leadership is watched and moved, with every default filled in. */
export type LocalityOptions = typeof LocalityOptions.Type
/** Options of `LeaderLocality` as written by the caller; all are optional. */
export type LocalityOptionsInput = (typeof LocalityOptions)["~type.make.in"]

/** The name of an option that may change while the reconciler runs. */
export type AdjustableOption = (typeof adjustableOptions)[number]
