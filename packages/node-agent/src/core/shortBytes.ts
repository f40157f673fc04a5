/** Formats sizes for display. */
import type { EngineMember } from "@coterie/election"

const units = ["B", "KiB", "MiB", "GiB", "TiB"]

/** Such as "1.2GiB". */
export const shortBytes = (bytes: number): string => {
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  return `${Number((bytes / 1024 ** power).toFixed(1))}${units[power]}`
}

/** A member's data against its limit, such as "1.2GiB of 2GiB". */
export const sizeOf = (storage: EngineMember["storage"]): string | undefined =>
  storage &&
  [storage.usedBytes, storage.limitBytes]
    .filter((bytes) => bytes !== undefined)
    .map(shortBytes)
    .join(" of ")
