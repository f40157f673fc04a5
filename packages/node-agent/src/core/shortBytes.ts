/** Formats sizes for display. */
import type { EngineMember } from "@coterie/election"
import { formatBytes } from "@coterie/election/rules"

/** A size as one word, for tables: "1.2GiB". */
export const shortBytes = (bytes: number): string => formatBytes(bytes).replace(" ", "")

/** A member's data against its limit, such as "1.2GiB of 2GiB". */
export const sizeOf = (storage: EngineMember["storage"]): string | undefined =>
  storage &&
  [storage.usedBytes, storage.limitBytes]
    .filter((bytes) => bytes !== undefined)
    .map(shortBytes)
    .join(" of ")
