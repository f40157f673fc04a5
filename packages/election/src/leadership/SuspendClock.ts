/**
 * How long this machine was suspended. Linux's monotonic clock stops during a suspend, but a lease must keep expiring.
 *
 * This is a separate port because the runtime has no such clock. It cannot detect a hypervisor that freezes a machine
 * without telling it; only fencing tokens protect against that.
 */
import { platform, uptime } from "node:os"

import { monotonicMillisOf } from "@coterie/membership"
import { Clock, Context, Effect } from "effect"

/**
 * The total time that the machine has been suspended since some fixed moment, in ms. It never decreases. On Linux, the
 * default derives it from the uptime. Elsewhere it is 0: either the monotonic clock already includes that time, or the
 * uptime follows the wall clock, which may jump.
 */
export const SuspendClock: Context.Reference<{ readonly suspendedMillis: () => number }> = Context.Reference(
  "@coterie/election/SuspendClock",
  {
    defaultValue: () =>
      platform() === "linux"
        ? makeSuspendClock({
            uptimeMillis: () => uptime() * 1000,
            wallMillis: () => systemClock.currentTimeMillisUnsafe(),
            monotonicMillis: () => Number(hrtime.bigint()) / 1e6
          })
        : { suspendedMillis: () => 0 }
  }
)

/** Taken early, because the fake timers of a test replace it, but leave the uptime running. */
const { hrtime } = process

const systemClock = Clock.Clock.defaultValue()

/** Makes a plain function that returns the time of leases in ms. It keeps the clocks that it was made with. */
export const leaseTimeReader: Effect.Effect<() => number> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const suspend = yield* SuspendClock
  return () => monotonicMillisOf(clock) + suspend.suspendedMillis()
})

/** Monotonic time in ms that keeps running while the machine is suspended. Leases are measured by it. */
export const leaseNowMillis: Effect.Effect<number> = Effect.map(leaseTimeReader, (read) => read())

/** Differences between two clocks below this are the coarseness of `uptime` (10 ms), and covered by a lease's guard. */
const noticedMillis = 50

/** A reading that took longer says nothing about either clock. */
const readingMillisMax = 5

/** The uptime is read this often even if the wall clock shows no leap: it may have been set back. */
const rereadMillis = 1000

/**
 * Measures suspended time as the difference between a clock that counts it (`uptime`) and one that does not. A pair of
 * readings that was interrupted is ignored, because an acceptor whose clock jumps ahead would vote twice.
 */
export const makeSuspendClock = (clocks: {
  readonly uptimeMillis: () => number
  readonly monotonicMillis: () => number
  readonly wallMillis: () => number
}): { readonly suspendedMillis: () => number } => {
  const aheadMillis = (): number | undefined => {
    const before = clocks.monotonicMillis()
    const up = clocks.uptimeMillis()
    return clocks.monotonicMillis() - before > readingMillisMax ? undefined : up - before
  }
  let origin = aheadMillis()
  let suspended = 0
  let read = { atMillis: -Infinity, wallAhead: 0 }
  return {
    suspendedMillis: () => {
      // Reading the uptime opens a file. The wall clock is cheap and leaps in a suspend too, so it tells when to read.
      const atMillis = clocks.monotonicMillis()
      const wallAhead = clocks.wallMillis() - atMillis
      const hasLeapt = Math.abs(wallAhead - read.wallAhead) > readingMillisMax
      if (!hasLeapt && atMillis - read.atMillis < rereadMillis) return suspended
      const ahead = aheadMillis()
      if (ahead === undefined) return suspended
      read = { atMillis, wallAhead }
      origin ??= ahead
      if (ahead - origin - suspended >= noticedMillis) suspended = ahead - origin
      return suspended
    }
  }
}
