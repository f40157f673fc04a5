/** The single executable, built by the first test file of a run that needs it. */
import { execFile } from "node:child_process"
import { dirname, join } from "node:path"
import { promisify } from "node:util"

import { program } from "../program.ts"

const script = join(import.meta.dirname, "../../../buildExecutable.ts")

/** Its path. */
export const builtExecutable = async (): Promise<string> => {
  const folder = dirname(program)
  const buildOnce = ["sh", "-c", 'test -e "$3/coterie" || "$@"', "sh", process.execPath, script, folder]
  await promisify(execFile)("flock", [join(folder, "executable.lock"), ...buildOnce])
  return join(folder, "coterie")
}
