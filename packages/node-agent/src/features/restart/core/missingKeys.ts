/**
 * Whether a primary that has restarted lacks keys. Clients also remove keys until the moment it stops, so the counts
 * need not be equal.
 */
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

/**
 * The keys without expiry before the stop and after the start, if more are missing than clients can have removed.
 * Samples are oldest first.
 */
export const missingKeys = (
  samples: ReadonlyArray<KeySample>
): { readonly before: number; readonly after: number } | undefined => {
  const old = samples.flatMap(({ atMillis, isNew, keys }) => (isNew || !keys ? [] : [{ atMillis, ...keys }]))
  const last = old.at(-1)
  const now = samples.findLast(({ isNew }) => isNew)?.keys
  const stopped = samples.find(({ atMillis }) => atMillis > (last?.atMillis ?? Infinity))
  if (last === undefined || now === undefined || stopped === undefined) return undefined
  const before = last.withoutExpiry
  const fallPerMilli = Math.max(
    ...old.map((one) => (one.withoutExpiry - before) / Math.max(last.atMillis - one.atMillis, spanMillisMin))
  )
  const untilStop =
    2 * fallPerMilli * (stopped.atMillis - last.atMillis + readingAgeMillis) +
    Math.min(last.removals, noise.keys + noise.share * before)
  // Later writes cannot change the count of loaded keys. It includes those that expire, so between these bounds it shows nothing.
  if (now.loaded !== undefined && now.loaded + untilStop >= last.total) return undefined
  if (now.loaded !== undefined && now.loaded + untilStop < before) return { before, after: now.loaded }
  // Most calls remove nothing when workers poll a queue, or clients renew an expiry. If such calls ran before, the count has shown their effect.
  const wereCalling = old.some(({ removals }) => removals < last.removals)
  const sinceStart =
    2 * fallPerMilli * uptimeIn(samples) +
    Math.min(now.removals, wereCalling ? noise.keys + noise.share * before : Infinity)
  const after = now.withoutExpiry
  return after + untilStop + sinceStart < before ? { before, after } : undefined
}
