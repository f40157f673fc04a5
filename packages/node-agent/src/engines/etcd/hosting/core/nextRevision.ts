/**
 * Chooses the revision at which a restored or recovered group starts. It must exceed all that its clients have seen, or
 * a resumed watch silently misses writes.
 *
 * The data alone cannot tell that revision. Say a restore raises revision 10 by a billion, and a second restore takes a
 * backup of revision 5: the same step would end below the first. So the revision follows the clock, a million each
 * second, which no group can outrun. That holds even if all replicas and the registry are lost. Where the data or an
 * old replica is ahead of the clock, as after a restore on a machine with a wrong time, their revision counts instead.
 */

/** 2026-01-01. JavaScript's numbers hold such revisions exactly for 285 years. */
const epochMillis = 1_767_225_600_000

/** For the writes that no known revision shows. It covers 1,500 writes a second for a week. */
const margin = 1_000_000_000

/** `known` is the highest revision of the data and of the old replicas. */
export const nextRevision = (known: number, nowMillis: number): number => {
  const byClock = (nowMillis - epochMillis) * 1000
  return known < byClock ? byClock : known + margin
}
