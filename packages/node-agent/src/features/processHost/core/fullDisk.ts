/**
 * Keeps a full disk from costing a row.
 *
 * rqlite skips a write that SQLite cannot store, and carries on. Say the disk of the follower n2 is full for five
 * seconds. The leader acknowledges ten rows, because n2 has them in its log, but they are missing from its database. A
 * restart repairs that, since rqlite restores its last snapshot and applies the log again. Once n2 has taken a snapshot
 * with the gap, nothing does. It cannot take one while the disk is full.
 *
 * So the host kills its rqlite replicas as soon as a poll finds the disk full; etcd exits by itself. A replica that has
 * completed a snapshot since the last poll with room is reported as damaged. The stopped replicas then wait here. They
 * start one at a time, the smallest first, because a replay that fills the disk stops them all again. If that happens
 * anyway, the pause before the first start doubles. An rqlite replica waits until twice its data is free; after five
 * minutes, a tenth of the disk is enough.
 *
 * Times are in ms of a monotonic clock. `directory/watchSpace.ts` measures the disk, and does the killing.
 */
import { formatBytes } from "@coterie/election/rules"

/** The disk without the reserve, which is not for the replicas. */
export interface Space {
  readonly totalBytes: number
  readonly freeBytes: number
}

export interface FullDisk {
  /** As of the last poll. */
  readonly isFull: boolean
  readonly lastFullAt: number
  readonly pauseMillis: number
  /** The stopped replicas, each with the bytes that must be free for its start. */
  readonly waiting: ReadonlyMap<string, number>
  /** The replica that was last allowed to start, and when. */
  readonly started?: { readonly key: string; readonly at: number } | undefined
}

export const neverFull: FullDisk = {
  isFull: false,
  lastFullAt: -Infinity,
  pauseMillis: 0,
  waiting: new Map()
}

/** File systems refuse writes a little before their last block is used. Some network file systems report no size. */
export const isFull = ({ freeBytes, totalBytes }: Space): boolean => totalBytes > 0 && freeBytes < 2 ** 20

const pauseMillisMin = 2000
const pauseMillisMax = 120_000

/** A disk that has had room for this long begins with the shortest pause again. */
const calmMillis = 600_000

/** `stopped` are the replicas that should be running and are not, each with the bytes that it needs. */
export const afterFullPoll = (before: FullDisk, stopped: FullDisk["waiting"], now: number): FullDisk => {
  // Free space that only wavers around the limit has let no replica start, and so has cost nothing.
  const factor = before.started === undefined ? 1 : 2
  const pauseMillis =
    now - before.lastFullAt > calmMillis ? pauseMillisMin : Math.min(pauseMillisMax, factor * before.pauseMillis)
  return { isFull: true, lastFullAt: now, pauseMillis, waiting: stopped }
}

/** The next replica does not wait any longer for one that is slow to open its data. */
const turnMillisMax = 30_000

/**
 * A replica that takes a third of its disk never has twice its size free. After this long, a tenth of the disk is
 * enough.
 */
const fullRoomTimeoutMillis = 300_000

/** Lets at most one replica start. `isStarting` is true while the one before it is still opening its data. */
export const afterPollWithRoom = (before: FullDisk, space: Space, isStarting: boolean, now: number): FullDisk => {
  const { lastFullAt, pauseMillis, started, waiting } = before
  const state = before.isFull ? { ...before, isFull: false } : before
  const [next] = [...waiting].toSorted(([, one], [, other]) => one - other)
  const isBusy = isStarting && now - (started?.at ?? -Infinity) < turnMillisMax
  if (next === undefined || isBusy || now - lastFullAt < pauseMillis) return state
  const [key, bytes] = next
  const needed = now - lastFullAt < fullRoomTimeoutMillis ? bytes : Math.min(bytes, space.totalBytes / 10)
  if (space.freeBytes < needed) return state
  return {
    ...state,
    waiting: new Map([...waiting].filter(([other]) => other !== key)),
    started: { key, at: now }
  }
}

/** Why the replica may not start now. The text stays the same while it waits. */
export const whyWaiting = ({ isFull: isStillFull, waiting }: FullDisk, key: string): string | undefined => {
  const bytes = waiting.get(key) ?? 0
  if (bytes > 0)
    return `its disk has been full, and it starts again once ${formatBytes(bytes)} are free beyond the host's reserve`
  return isStillFull || waiting.has(key) ? "its disk has been full, and it starts again once there is room" : undefined
}
