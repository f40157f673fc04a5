/** The durations of shard leases, and the constraints between them. */

/** How much the clocks of two machines may differ in speed, as a part of 1. */
export const clockDrift = 0.025

/** Timing that the coordinator gives out. */
export interface ShardTiming {
  /** How often hosts renew. */
  readonly intervalMillis: number
  /** How long a lease lasts from the renewal that asked for it. */
  readonly leaseMillis: number
  /**
   * How long the coordinator waits before it takes a silent host's shards: at least any lease that is still given out
   * somewhere.
   */
  readonly waitMillis: number
}

/** What the timing follows from. */
export interface TimingOptions {
  /** How often hosts renew: the interval of the heartbeats. */
  readonly intervalMillis: number
  /** The longest time without a leader after one died, as the election tells. */
  readonly failOverMillis: number
  /** Default: the failover and two intervals. */
  readonly leaseMillis?: number | undefined
  /** Default: the lease. Longer only while a rolling restart changes the lease. */
  readonly waitMillis?: number | undefined
}

/** The timing, or a sentence on what is wrong with it. */
export const shardTiming = ({
  failOverMillis,
  intervalMillis,
  leaseMillis = failOverMillis + 2 * intervalMillis,
  waitMillis = leaseMillis
}: TimingOptions): ShardTiming | string => {
  const leaseMin = failOverMillis + 2 * intervalMillis
  if (leaseMillis < leaseMin) {
    return `a lease of ${leaseMillis} ms is too short: the death of the coordinator would stop every shard. The election needs up to ${failOverMillis} ms to replace it and hosts renew every ${intervalMillis} ms, so the lease must be at least ${leaseMin} ms`
  }
  if (waitMillis < leaseMillis) {
    return `a wait of ${waitMillis} ms is shorter than the lease of ${leaseMillis} ms: a shard could run in two processes`
  }
  return { intervalMillis, leaseMillis, waitMillis }
}

/** When a lease ends on its host's clock: earlier than on any other clock that runs as much faster as clocks may. */
export const leaseEndMillis = (sentAtMillis: number, leaseMillis: number, drift: number): number =>
  sentAtMillis + leaseMillis - (leaseMillis * 2 * drift) / (1 + drift)
