/**
 * The last reading of each cluster, for as long as it is healthy. `InspectOptions.maxAge` lets an inspection use it
 * again.
 */
import type { EngineReading } from "../../EngineReading.ts"

/** A cluster is known by the function that surveys it, so its entry goes when the driver drops it. */
const last = new WeakMap<object, { readonly atMillis: number; readonly healthy: EngineReading | undefined }>()

/** Notes a reading that began at this time. Without one, the cluster's last reading is dropped. */
export const noteReading = (cluster: object, atMillis: number, reading: EngineReading | undefined): void => {
  // An inspection that waited for a hung node may end after a later one.
  if ((last.get(cluster)?.atMillis ?? -Infinity) > atMillis) return
  last.set(cluster, { atMillis, healthy: reading !== undefined && isHealthy(reading) ? reading : undefined })
}

/** The cluster's last reading, if it was healthy and began after this time. */
export const healthySince = (cluster: object, sinceMillis: number): EngineReading | undefined => {
  const entry = last.get(cluster)
  return entry !== undefined && entry.atMillis > sinceMillis ? entry.healthy : undefined
}

/** Nothing is wrong, and nothing is under way. */
const isHealthy = ({ findings, groups, members }: EngineReading): boolean =>
  findings.every(({ level, problemAfterMillis }) => level === "note" && problemAfterMillis === undefined) &&
  members.every(({ silence }) => silence === undefined) &&
  groups.every(({ copies, leader }) => leader !== undefined && copies.every(({ state }) => state === "current"))
