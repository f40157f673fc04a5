/** How many calls a host's handlers have completed recently, and how many of them failed. */
import type { CallCounts } from "../../core/messages.ts"

/** The totals since the host started, at one of its reports. */
export interface CallSample extends CallCounts {
  readonly atMillis: number
}

const windowMillis = 60_000

/**
 * Adds a sample, drops those that are no longer needed, and returns the calls of the last minute. `samples` is changed
 * in place.
 */
export const recentCalls = (samples: Array<CallSample>, now: CallSample): CallCounts => {
  samples.push(now)
  while ((samples[1]?.atMillis ?? Infinity) <= now.atMillis - windowMillis) samples.shift()
  const [oldest = now] = samples
  return { handled: now.handled - oldest.handled, failed: now.failed - oldest.failed }
}
