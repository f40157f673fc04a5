import type { StatsFs } from "node:fs"

/** The unit in which `statfs` counts blocks. It is far less than `bsize` on virtiofs. Node 26.0 has only `bsize`. */
export const blockBytes = ({ bsize, frsize = 0 }: Pick<StatsFs, "bsize"> & { readonly frsize?: number }): number =>
  frsize > 0 ? frsize : bsize
