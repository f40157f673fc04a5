/** The load of this node, and the room on its disk. */
import { lstat, readdir, statfs } from "node:fs/promises"
import { cpus } from "node:os"
import { join } from "node:path"

import type { Effect } from "effect"

import { type ReplicaFailure, tryTo } from "../../hosting/replicaFailure.ts"
import { ifMissing } from "../../system/attempt.ts"
import { blockBytes } from "../../system/blockBytes.ts"

export interface Disk {
  readonly totalBytes: number
  readonly freeBytes: number
}

/** A replica needs a few new files for a start or a snapshot, and the agent for its own state. */
const inodesMin = 16

/**
 * As in `df`, the blocks that are reserved for root do not count. A disk that has run out of inodes has no free space,
 * because it refuses every new file. Some file systems, such as btrfs, report no count of inodes.
 */
export const readDisk = async (directory: string): Promise<Disk> => {
  const disk = await statfs(directory)
  const { bavail, bfree, blocks, ffree, files } = disk
  const unit = blockBytes(disk)
  const lacksInodes = files > 0 && ffree < inodesMin
  return { totalBytes: (blocks - bfree + bavail) * unit, freeBytes: lacksInodes ? 0 : bavail * unit }
}

export const diskOf = (directory: string): Effect.Effect<Disk, ReplicaFailure> =>
  tryTo(`measure the disk of ${directory}`, () => readDisk(directory))

/** The bytes that a directory takes on the disk. Its files may come and go meanwhile. */
export const sizeOf = (directory: string): Effect.Effect<number, ReplicaFailure> =>
  tryTo(`measure ${directory}`, () => bytesBelow(directory))

const bytesBelow = async (path: string): Promise<number> => {
  const file = await lstat(path).catch(ifMissing(undefined))
  if (file?.isDirectory() !== true) return 512 * (file?.blocks ?? 0)
  return bytesIn(path)
}

const bytesIn = async (directory: string): Promise<number> => {
  const entries = await readdir(directory, { withFileTypes: true }).catch(ifMissing([]))
  const sizes = await Promise.all(
    entries.map((entry) => (entry.isDirectory() ? bytesIn : bytesBelow)(join(directory, entry.name)))
  )
  return sizes.reduce((sum, size) => sum + size, 0)
}

const cpuTimes = () =>
  cpus().reduce(
    (sum, { times: { idle, irq, nice, sys, user } }) => ({
      busy: sum.busy + irq + nice + sys + user,
      idle: sum.idle + idle
    }),
    { busy: 0, idle: 0 }
  )

/** A shorter sample would only be noise. */
const sampleMillisMin = 500

/** Returns a function that says how busy the processors have been since its last sample, from 0 to 1. */
export const makeCpuMeter = (): (() => number) => {
  let before = cpuTimes()
  let share = 0
  return () => {
    const now = cpuTimes()
    const busy = Math.max(0, now.busy - before.busy)
    const idle = Math.max(0, now.idle - before.idle)
    if (busy + idle >= sampleMillisMin) [before, share] = [now, busy / (busy + idle)]
    return share
  }
}
