/**
 * Installs servers from conda-forge with `micromamba`. Debian's Valkey and Redis are too old to move slots atomically.
 * Each engine gets a prefix of its own in `.cache`, because some packages conflict.
 */
import { mkdirSync, realpathSync, rmSync, symlinkSync } from "node:fs"
import { dirname, join } from "node:path"

import { type EngineName, engines } from "../Engine.ts"
import { cacheFolder } from "../locate.ts"
import { runProgram } from "./runProgram.ts"

/** Installs each engine's package into `.cache/<engine>` and links its programs into `.cache/bin`. */
export const installCondaPackages = async (micromamba: string, names: ReadonlyArray<EngineName>): Promise<void> => {
  mkdirSync(cacheFolder, { recursive: true })
  for (const engine of names) {
    const { conda } = engines[engine]
    if (conda === undefined) continue
    const prefix = join(realpathSync(dirname(cacheFolder)), engine)
    const channel = ["--override-channels", "--channel", "conda-forge"]
    rmSync(prefix, { recursive: true, force: true })
    await runProgram([
      micromamba,
      "create",
      "--yes",
      "--prefix",
      prefix,
      ...channel,
      `${conda.package}=${conda.version}`
    ])
    for (const [link, program] of Object.entries(conda.links)) {
      rmSync(join(cacheFolder, link), { force: true })
      symlinkSync(join("..", engine, "bin", program), join(cacheFolder, link))
    }
  }
}
