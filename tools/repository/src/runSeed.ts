/** The one seed of a test run. */
import { spawnSync } from "node:child_process"

/** Seeds have seven hexadecimal digits, so that a simulation can count on from any of them. */
const digits = 7

/**
 * `chosen` if it is set; else a number from the hash of the commit's tree, which a rebase or a new message leaves
 * alone; else 1, outside git. Throws when `chosen` is no seed.
 */
export const runSeed = (chosen: string | undefined, folder: string): number => {
  if (chosen !== undefined && chosen !== "") {
    if (/^\d+$/.test(chosen) && Number(chosen) < 16 ** digits) return Number(chosen)
    throw new Error(`COTERIE_SEED must be a whole number below ${16 ** digits}, not "${chosen}"`)
  }
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD^{tree}"], { cwd: folder, encoding: "utf8" })
  return status === 0 ? Number.parseInt(stdout.slice(0, digits), 16) : 1
}
