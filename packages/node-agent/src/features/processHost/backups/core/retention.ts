/** Decides which of a node's own backups are deleted. */

interface Kept {
  readonly name: string
  readonly id: string
  readonly takenAt: number
  /** When this node learned that the id was deleted or voided. */
  readonly endedAt?: number | undefined
  readonly keepMillis: number
  readonly isMisdated?: boolean | undefined
  readonly isSuspect?: boolean | undefined
}

/**
 * `superseded` names the files of which another node holds a newer one. A file from the future may be old, and a
 * suspect one damaged, so they replace none.
 */
export const expiredAmong = <File extends Kept>(
  files: ReadonlyArray<File>,
  superseded: ReadonlySet<string>,
  now: number
): ReadonlyArray<File> => {
  const newest = new Map<string, number>()
  for (const { id, isMisdated, isSuspect, takenAt } of files)
    if (takenAt <= now && isMisdated !== true && isSuspect !== true)
      newest.set(id, Math.max(takenAt, newest.get(id) ?? 0))
  return files.filter(
    ({ endedAt = now, id, keepMillis, name, takenAt }) =>
      now - takenAt > keepMillis &&
      (takenAt !== (newest.get(id) ?? takenAt) || superseded.has(name) || now - endedAt > keepMillis)
  )
}
