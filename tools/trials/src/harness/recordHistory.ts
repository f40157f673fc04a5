import { writeFileSync } from "node:fs"
import { join } from "node:path"

/** The end of a seed's process: leaves the history for `runPlans`, or prints why there is none, and exits. */
export const recordHistory = async (folder: string, run: () => Promise<unknown>): Promise<never> => {
  try {
    writeFileSync(join(folder, "history.json"), JSON.stringify(await run()))
  } catch (error) {
    console.error(String(error))
  }
  // The kernel ends every other process of the namespace with this one.
  return process.exit()
}
