/** The options as the cores read them: numbers, in ms. */
import { Duration } from "effect"

import type { Freshness } from "../latency/core/latencyMatrix.ts"
import type { LocalityOptions } from "../LocalityOptions.ts"
import { freshnessAt as freshnessOf } from "./core/groupView.ts"
import type { PlacementLimits } from "./core/placementState.ts"
import type { MatrixPolicyLimits } from "./core/policy/matrixPolicy.ts"

/** Derives the limits of a `MatrixPolicy` from `LocalityOptions`. */
export const matrixLimits = (options: LocalityOptions): MatrixPolicyLimits => ({
  persistenceRounds: options.persistenceRounds,
  persistenceMillis: Duration.toMillis(options.persistence),
  settleMillis: Duration.toMillis(options.settle),
  cooldownMillis: Duration.toMillis(options.cooldown),
  attemptsPerDay: options.attemptsPerDay,
  evacuationMillis: Duration.toMillis(options.evacuationInterval),
  gainMillis: Duration.toMillis(options.minGain),
  gainRatio: options.minGainRatio,
  rho: options.quorumShare,
  allowEstimated: options.allowEstimated,
  allowUntargeted: options.allowUntargeted,
  strictAllReachable: options.strictAllReachable,
  preference: options.preference,
  rttThresholdMillis: Duration.toMillis(options.rttThreshold)
})

/**
 * Derives the limits of the whole placement core from `LocalityOptions`. Exported for programs that run the core
 * themselves, such as a simulation.
 */
export const placementLimits = (options: LocalityOptions): PlacementLimits => ({
  ...matrixLimits(options),
  policy: options.policy,
  mode: options.mode,
  intervalMillis: Duration.toMillis(options.interval),
  minRounds: options.minRounds,
  failureFreezeMillis: Duration.toMillis(options.failureFreeze),
  paybackMillis: Duration.toMillis(options.payback),
  groupsAtOnce: options.groupConcurrency
})

/** How recent a measurement must be to count. */
export const freshnessAt = (options: LocalityOptions, nowMillis: number): Freshness =>
  freshnessOf(placementLimits(options), nowMillis)
