/**
 * Which files this process has open. It opens none of them, because closing a descriptor drops all locks of the process
 * on that file.
 */
import { fstatSync, readdirSync, type Stats, statSync } from "node:fs"

/** Undefined if there is no such file. */
export const fileAt = (path: string): Stats | undefined => statSync(path, { throwIfNoEntry: false })

export const isSame = (one: Stats, other: Stats | undefined): boolean => one.ino === other?.ino && one.dev === other.dev

/** How many of the descriptors refer to this file. */
export const timesOpen = (file: Stats | undefined, among = descriptors()): number =>
  file === undefined ? 0 : among.filter((descriptor) => isSame(file, openFile(descriptor))).length

/** None on Windows. There a lock belongs to a descriptor, so the copies do see each other. */
export const descriptors = (): ReadonlyArray<string> => {
  try {
    return readdirSync("/dev/fd")
  } catch {
    return []
  }
}

/** Undefined for a descriptor that was closed meanwhile. */
const openFile = (descriptor: string): Stats | undefined => {
  try {
    return fstatSync(Number(descriptor))
  } catch {
    return undefined
  }
}
