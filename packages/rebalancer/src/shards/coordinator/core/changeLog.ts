/** Records the order in which shards changed, so that each process can be sent only what is new to it, in parts. */

/** The last change of every shard. Changed in place. */
export interface ChangeLog {
  /** Number of the newest change. */
  version: number
  /** By shard: its last change; 0 for none. */
  readonly changedAt: Float64Array
  /** Changes, oldest first, and the shard of each. One that is not its shard's last is passed over. */
  readonly versions: Float64Array
  readonly shards: Int32Array
  length: number
}

/** A log without changes. */
export const emptyLog = (shards: number): ChangeLog => ({
  version: 0,
  changedAt: new Float64Array(shards),
  versions: new Float64Array(2 * shards),
  shards: new Int32Array(2 * shards),
  length: 0
})

/** Notes that a shard changed. */
export const logChange = (log: ChangeLog, shard: number): void => {
  if (log.length === log.shards.length) compact(log)
  log.version++
  log.changedAt[shard] = log.version
  log.versions[log.length] = log.version
  log.shards[log.length] = shard
  log.length++
}

/**
 * Tells the shards that changed after a version, oldest change first, until `take` returns false for one. Returns the
 * version that those taken lead to.
 */
export const tellChanges = (log: ChangeLog, since: number, take: (shard: number) => boolean): number => {
  if (since >= log.version) return log.version
  for (let at = firstAfter(log, since); at < log.length; at++) {
    const shard = log.shards[at] ?? 0
    const version = log.versions[at] ?? 0
    if (log.changedAt[shard] === version && !take(shard)) return version - 1
  }
  return log.version
}

const firstAfter = ({ length, versions }: ChangeLog, since: number): number => {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((versions[middle] ?? 0) <= since) low = middle + 1
    else high = middle
  }
  return low
}

/** Drops the changes that others have followed: at most one for each shard is left. */
const compact = (log: ChangeLog): void => {
  let kept = 0
  for (let at = 0; at < log.length; at++) {
    const shard = log.shards[at] ?? 0
    const version = log.versions[at] ?? 0
    if (log.changedAt[shard] !== version) continue
    log.shards[kept] = shard
    log.versions[kept] = version
    kept++
  }
  log.length = kept
}
