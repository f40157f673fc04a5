/**
 * Keeps backups off the disk below a share that is not mounted.
 *
 * Say `backup.directory` is `/mnt/nas/coterie`, and the share fails to mount at a boot. The path still works, so
 * backups would go to the machine's own disk and be lost with it. Once the share is back, it would hide them, and
 * nothing would ever delete them.
 *
 * So each backup records its mount point. The next one is refused if that is no longer a mount point, unless the
 * earlier file is still there, as after an operator has moved the files to the local disk.
 */
import { realpath, stat } from "node:fs/promises"
import { dirname, resolve } from "node:path"

import { Effect } from "effect"

import { DiskUnavailable, tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"
import { type BackupIndex, sizeOfFile } from "./backupIndex.ts"

/** Returns the directory's mount point. */
export const requireMounted = Effect.fnUntraced(function* (index: BackupIndex, configured: string) {
  const directory = resolve(configured)
  const current = yield* tryTo(`write a backup to ${directory}`, () => mountPointOf(directory))
  const last = lastBackupIn(index, directory)
  if (last === undefined) return current
  const earlier = index.entries.get(last)?.mountPoint ?? current
  const isUnmounted = earlier !== current && isWithin(earlier, current)
  if (isUnmounted && (yield* Effect.promise(() => sizeOfFile(last))) === 0)
    return yield* new DiskUnavailable({
      message: `${earlier} held the last backup, and is no longer mounted; mount it, or set another backup.directory`
    })
  return current
})

/** Returns its path. The index keeps that entry for its mount point, even if the file is missing or has expired. */
export const lastBackupIn = ({ entries }: BackupIndex, directory: string): string | undefined =>
  [...entries.keys()].findLast((path) => dirname(path) === directory)

const isWithin = (path: string, ancestor: string): boolean =>
  path === ancestor || (path !== dirname(path) && isWithin(dirname(path), ancestor))

/** The path need not exist yet. */
const mountPointOf = async (path: string): Promise<string> => {
  const real = await realpath(path).catch(ifMissing(undefined))
  if (real === undefined) return mountPointOf(dirname(path))
  const parent = dirname(real)
  return parent === real || (await stat(real)).dev !== (await stat(parent)).dev ? real : mountPointOf(parent)
}
