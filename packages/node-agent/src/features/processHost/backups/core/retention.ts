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

/** A file from the future may be old, and a suspect one damaged, so they replace none. */
export const newestById = <File extends Kept>(files: ReadonlyArray<File>, now: number): ReadonlyMap<string, File> => {
  const newest = new Map<string, File>()
  for (const file of files) {
    const counts = file.takenAt <= now && file.isMisdated !== true && file.isSuspect !== true
    if (counts && file.takenAt > (newest.get(file.id)?.takenAt ?? -Infinity)) newest.set(file.id, file)
  }
  return newest
}

/** `superseded` names the files of which another node holds a newer one. */
export const expiredAmong = <File extends Kept>(
  files: ReadonlyArray<File>,
  superseded: ReadonlySet<string>,
  now: number
): ReadonlyArray<File> => {
  const newest = newestById(files, now)
  return files.filter(
    ({ endedAt = now, id, keepMillis, name, takenAt }) =>
      now - takenAt > keepMillis &&
      (takenAt !== (newest.get(id)?.takenAt ?? takenAt) || superseded.has(name) || now - endedAt > keepMillis)
  )
}
