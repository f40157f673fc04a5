/**
 * Compacts etcd's history before it fills the quota.
 *
 * `--auto-compaction-retention` goes by time, so a client that keeps replacing a few large values reaches the quota in
 * between, and the group then refuses writes. So the leader's host compacts once half of the room that the last
 * compaction left is used up.
 */
import { readdir } from "node:fs/promises"
import { join } from "node:path"

import { Effect } from "effect"

import { isWithin } from "../../../core/releases.ts"
import { attempt } from "../../../system/attempt.ts"
import { fileUse } from "../../../system/fileUse.ts"
import type { Access } from "../../askReplica.ts"
import type { Compact } from "../../EngineHosting.ts"
import { valueOf } from "../../replicaFlags.ts"
import { adminOf } from "./adminOf.ts"
import { walPath } from "./logFiles.ts"
import { gaugeOf, metricsAt } from "./metrics.ts"

/** For one process. */
export const compactor = Effect.fnUntraced(function* (access: Access, url: string, dataDirectory: string) {
  const admin = yield* adminOf(access, url)
  const database = fileUse(join(dataDirectory, "member/snap/db"))
  const metrics = metricsAt(access, url)
  let quota = Number.NaN
  let seen = { changedAt: 0, usedBytes: 0 }
  /** The least that has been in use since the last compaction, which frees its pages bit by bit. */
  let liveBytes = 0
  const compact: Compact = Effect.fnUntraced(function* ({ freeBytes, warnedBy, warnOthers }) {
    const { bytes, changedAt } = yield* database
    const isDiskShort = quota > 0 && (yield* isLogFillingDisk(dataDirectory, quota, freeBytes))
    if (isDiskShort) yield* warnOthers
    if (changedAt === seen.changedAt || bytes < quotaBytesMin / 4) return false
    // The flags may have changed since the process started.
    if (Number.isNaN(quota)) quota = gaugeOf(yield* metrics, "etcd_server_quota_backend_bytes")
    // A negative quota means no limit.
    if (!(quota > 0 && bytes >= quota / 4)) return false
    const { isLeader, revision, usedBytes } = yield* admin.status
    const isGrowing = usedBytes - seen.usedBytes > quota / 64
    liveBytes = Math.min(liveBytes, usedBytes)
    const isDue = isLeader && usedBytes - liveBytes >= Math.max((quota - liveBytes) / 2, quota / 64)
    if (isDue) {
      // Only the quota slows a client down whose writes are filling a disk or the memory, so it must then take effect.
      if (isDiskShort || warnedBy !== undefined)
        return yield* Effect.fail(
          `further writes would fill ${isDiskShort ? "its disk" : `the disk of ${warnedBy}`} with etcd's log; make room there`
        )
      if (isLogFillingMemory(yield* metrics, quota))
        return yield* Effect.fail("further writes would fill the memory with etcd's log; upgrade to etcd 3.6 or later")
      yield* admin.compact(revision)
      liveBytes = usedBytes
    }
    seen = { changedAt, usedBytes }
    return isLeader && (isGrowing || isDue)
  })
  return compact
})

/** The smallest `--max-size`. */
const quotaBytesMin = 2 ** 20

const segmentBytes = 64_000_000

/** After the last compaction, the log may still grow by the quota, and so may the database. */
const isLogFillingDisk = Effect.fnUntraced(function* (dataDirectory: string, quota: number, freeBytes: number) {
  if (freeBytes >= 2 * quota + 2 * segmentBytes) return false
  const { length } = yield* attempt("list its log", () => readdir(join(dataDirectory, walPath)))
  return length > 3 && freeBytes < 2 * Math.min(quota, length * segmentBytes) + 2 * segmentBytes
})

/** The first release that has `--snapshot-catchup-entries`. */
const boundedSince = "3.6"

/** Older releases keep 5,000 entries of any size in memory. */
export const isLogFillingMemory = (metrics: string, quota: number): boolean => {
  const [, version = boundedSince] = /^etcd_server_version\{server_version="([^"]+)"/m.exec(metrics) ?? []
  const heapBytes = gaugeOf(metrics, "go_memstats_heap_inuse_bytes")
  return !isWithin(version, { from: boundedSince }) && heapBytes > 2 ** 30 + 2 * quota
}

/** etcd's default for the largest request. */
const entryBytesMax = 1.5 * 2 ** 20

/**
 * etcd deletes its log only up to a snapshot, and by default takes one after 10,000 or 100,000 entries of any size. It
 * then keeps 5,000 more in memory for slow followers. With these flags, the log of a group with a quota stays in
 * proportion to it. A profile's own flags override them.
 */
export const logFlags = (flags: ReadonlyArray<string>, version = "0"): ReadonlyArray<string> => {
  const quota = Number(valueOf(flags, "quota-backend-bytes"))
  if (!(quota > 0)) return []
  const entries = Math.max(500, Math.round(quota / entryBytesMax))
  return [
    `--snapshot-count=${entries}`,
    "--max-wals=2",
    ...(isWithin(version, { from: boundedSince }) ? [`--snapshot-catchup-entries=${entries}`] : [])
  ]
}
