/** Finds a Python that has a given module. Imports only `node:` modules, for the installer. */
import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { cacheFolder, locateCommand } from "./locate.ts"

/** The installer puts the modules that Debian lacks here. Give it to Python as PYTHONPATH. */
export const pythonPath: string = join(cacheFolder, "../python")

/**
 * The path of that Python, or `undefined`. Debian's package is only for Debian's own Python, which need not be the
 * first on PATH.
 */
export const locatePython = (module: string): string | undefined =>
  ["/usr/bin/python3", locateCommand("python3")].find(
    (python) =>
      python !== undefined &&
      spawnSync(python, ["-c", `import ${module}`], { env: { ...process.env, PYTHONPATH: pythonPath } }).status === 0
  )
