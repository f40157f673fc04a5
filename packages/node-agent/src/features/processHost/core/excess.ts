/**
 * Decides whether a replica whose files exceed its limit must stop.
 *
 * The files alone prove nothing. Say a tenant has 17 MB under a limit of 20 MiB, deletes a third, and runs `VACUUM`.
 * The database then has 11 MB, but its file and its WAL have 34 MB until the next snapshot. So the engine's own count
 * decides. That count can be out of date too: n3 was down during the deletion, and returns with 17 MB under a limit
 * that has since been lowered to 15 MiB. So only a size that was read after the replica had caught up stops it.
 *
 * A tenant must not be able to put that off for ever, and its long statements keep rqlite from responding. So each wait
 * has a grace period, after which the files count.
 *
 * Times are in ms of a monotonic clock.
 */
import type { CountedSize } from "../../../engines/EngineHosting.ts"

/** For an engine that does not respond. */
export const noResponseGraceMillis = 10_000

/** For a replica that is behind its group. Its leader may wait 10 s before it sends entries again. */
const catchUpGraceMillis = 30_000

/** The files exceed the limit, and the engine has not shown that the database fits. */
export interface Excess {
  readonly since: number
  readonly graceMillis: number
  /** The entry that the replica must reach, and the last one that it has applied. */
  readonly log?: CountedSize["log"]
  readonly hasCaughtUp?: boolean
  readonly mustStop?: boolean
}

/** Returns undefined if the database fits. `count` is undefined if the engine has not responded since the last poll. */
export const afterCount = (
  before: Excess | undefined,
  count: CountedSize | undefined,
  limit: number,
  now: number
): Excess | undefined => {
  if (count?.bytes !== undefined && count.bytes <= limit) return undefined
  const known = before ?? { since: now, graceMillis: noResponseGraceMillis }
  const excess = count === undefined ? known : withLog(known, count.log)
  return now - excess.since >= excess.graceMillis ? { ...excess, mustStop: true } : excess
}

/** rqlite reads its size before its log, and a long statement may end in between. So the next response decides. */
const withLog = (before: Excess, log: CountedSize["log"]): Excess => {
  if (log === undefined) return { since: before.since, graceMillis: catchUpGraceMillis }
  if (before.hasCaughtUp === true) return { ...before, mustStop: true }
  const { applied } = log
  const { committed } = before.log ?? log
  return {
    ...before,
    log: { applied, committed },
    hasCaughtUp: applied >= committed || applied === before.log?.applied
  }
}
