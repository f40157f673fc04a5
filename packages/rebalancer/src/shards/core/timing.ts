/** The durations of shard leases, and the constraints between them. */

/** How much the clocks of two machines may differ in speed, as a part of 1. */
export const clockDrift = 0.025

/** Timing that the coordinator gives out. */
export interface ShardTiming {
  /** How often hosts renew. */
  readonly intervalMillis: number
  /** How long a lease lasts from the renewal that asked for it. */
  readonly leaseMillis: number
  /** How long the coordinator waits before it takes an unreachable host's shards: at least the lease. */
  readonly waitMillis: number
}

/** What the timing follows from. */
export interface TimingOptions {
  /** How often hosts renew: the interval of the heartbeats. */
  readonly intervalMillis: number
  /** The longest time without a leader after one died, as the election tells. */
  readonly failOverMillis: number
}

/** A lease outlasts the failover of the election and a renewal on each side of it. */
export const shardTiming = ({ failOverMillis, intervalMillis }: TimingOptions): ShardTiming => {
  const leaseMillis = failOverMillis + 2 * intervalMillis
  return { intervalMillis, leaseMillis, waitMillis: leaseMillis }
}

/** When a lease ends on its host's clock: earlier than on any other clock that runs as much faster as clocks may. */
export const leaseEndMillis = (sentAtMillis: number, leaseMillis: number, drift: number): number =>
  sentAtMillis + leaseMillis - (leaseMillis * 2 * drift) / (1 + drift)
