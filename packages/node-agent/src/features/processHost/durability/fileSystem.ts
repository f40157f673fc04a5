/** Tells the file systems apart that differ in a power cut. */
import { statfs } from "node:fs/promises"

import { tryTo } from "../../../hosting/replicaFailure.ts"

/** By Linux's magic numbers. Those in memory are tmpfs and ramfs. */
const kinds = new Map<number, "ext4" | "memory" | "xfs">([
  [0xef_53, "ext4"],
  [0x58_46_53_42, "xfs"],
  [0x01_02_19_94, "memory"],
  [0x85_84_58_f6, "memory"]
])

export const fileSystemOf = (path: string) =>
  tryTo(`read ${path}`, async () => kinds.get((await statfs(path)).type) ?? ("other" as const))
