/** Decides whether a replica's database is worth defragmenting. */
import type { StorageReading } from "@coterie/election"

const mebibyte = 2 ** 20

/** A file is well below its quota up to this share. */
const roomyShare = 0.8

/**
 * `fragmented`: defragment it. `roomy`: its group's alarm is on, but not because of this replica. `last` is the reading
 * after its last defragmentation, whose free space no further one would gain.
 */
export const storageState = (
  now: StorageReading,
  last: StorageReading | undefined
): "fragmented" | "roomy" | undefined => {
  const { compactedKeys, hasAlarm, quotaBytes, sizeBytes } = now
  const gain = freeIn(now) - (last === undefined ? 0 : freeIn(last))
  if (quotaBytes === undefined || sizeBytes < roomyShare * quotaBytes) {
    if (hasAlarm && quotaBytes !== undefined) return "roomy"
    return gain >= 200 * mebibyte ? "fragmented" : undefined
  }
  // etcd counts the pages of its last compaction as free only after the next write, which the alarm refuses.
  const mayHideGain = hasAlarm && (last === undefined || last.compactedKeys !== compactedKeys)
  return mayHideGain || gain >= Math.min(32 * mebibyte, quotaBytes / 10) ? "fragmented" : undefined
}

/**
 * What to remember as `last`. A compaction may have waited for the defragmentation, so what it has freed since is still
 * to be gained.
 */
export const baselineOf = (before: StorageReading, after: StorageReading): StorageReading => ({
  ...after,
  usedBytes: Math.min(after.sizeBytes, Math.max(before.usedBytes, after.usedBytes)),
  compactedKeys: before.compactedKeys
})

const freeIn = ({ sizeBytes, usedBytes }: StorageReading): number => sizeBytes - usedBytes
