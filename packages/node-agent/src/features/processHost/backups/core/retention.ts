/** Decides which of a node's own backups are deleted. */

interface Kept {
  readonly name: string
  readonly id: string
  readonly takenAt: number
  /** When this node learned that the id was deleted or voided. */
  readonly endedAt?: number | undefined
  readonly keepMillis: number
}

/** `superseded` names the files of which another node holds a newer one. A file from the future may be old, so it replaces none. */
export const expiredAmong = <File extends Kept>(
  files: ReadonlyArray<File>,
  superseded: ReadonlySet<string>,
  now: number
): ReadonlyArray<File> => {
  const newest = new Map<string, number>()
  for (const { id, takenAt } of files)
    if (takenAt <= now) newest.set(id, Math.max(takenAt, newest.get(id) ?? 0))
  return files.filter(
    ({ endedAt = now, id, keepMillis, name, takenAt }) =>
      now - takenAt > keepMillis &&
      (takenAt !== newest.get(id) || superseded.has(name) || now - endedAt > keepMillis)
  )
}
