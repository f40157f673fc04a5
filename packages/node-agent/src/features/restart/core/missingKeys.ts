/** Whether a primary that has restarted lacks keys. Clients also remove keys until the moment it stops, so the counts need not be equal. */
import type { ReplicaCopy } from "@coterie/election"

/** A server's counts at one reading; none while it is down. */
export interface KeySample {
  readonly atMillis: number
  /** Whether the new process gave them. */
  readonly isNew: boolean
  readonly keys: ReplicaCopy["keys"]
}

/** An agent's reading may be this much older than its sample. */
const readingAgeMillis = 2000

/** Two samples that are closer than this show noise, and not a rate. */
const spanMillisMin = 500

/** A steady count may still dip by this many keys plus this share, unless clients have never removed as many. */
const noise = { keys: 20, share: 0.02 }

/** For how long the samples have shown the new process, in ms. */
export const uptimeIn = (samples: ReadonlyArray<KeySample>): number => {
  const times = samples.filter(({ isNew }) => isNew).map(({ atMillis }) => atMillis)
  return (times.at(-1) ?? 0) - (times[0] ?? 0)
}

/** The keys without expiry before the stop, and all keys after the start, if more are missing than clients can have removed. Samples are oldest first. */
export const missingKeys = (
  samples: ReadonlyArray<KeySample>
): { readonly before: number; readonly after: number } | undefined => {
  const old = samples.flatMap(({ atMillis, isNew, keys }) => (isNew || !keys ? [] : [{ atMillis, ...keys }]))
  const [last, now] = [old.at(-1), samples.findLast(({ isNew }) => isNew)?.keys]
  const stopped = samples.find(({ atMillis }) => atMillis > (last?.atMillis ?? Infinity))
  if (last === undefined || now === undefined || stopped === undefined) return undefined
  const before = last.withoutExpiry
  const fallPerMilli = Math.max(
    ...old.map((one) => (one.withoutExpiry - before) / Math.max(last.atMillis - one.atMillis, spanMillisMin))
  )
  // Without the count of loaded keys, we count what is there now, so the removals since the start are allowed for too.
  const sinceStart =
    now.loaded === undefined ? { millis: uptimeIn(samples), removals: now.removals } : undefined
  const unseenMillis = stopped.atMillis - last.atMillis + readingAgeMillis + (sinceStart?.millis ?? 0)
  const removable =
    2 * fallPerMilli * unseenMillis +
    Math.min(last.removals, noise.keys + noise.share * before) +
    (sinceStart?.removals ?? 0)
  const after = now.loaded ?? now.total
  return after + removable < before ? { before, after } : undefined
}
