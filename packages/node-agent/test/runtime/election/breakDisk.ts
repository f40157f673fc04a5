import { renameSync, rmSync, writeFileSync } from "node:fs"

/** Makes every write below a directory fail, also for root. Returns the repair. */
export const breakDisk = (directory: string) => {
  renameSync(directory, `${directory}.away`)
  writeFileSync(directory, "")
  return () => {
    rmSync(directory)
    renameSync(`${directory}.away`, directory)
  }
}
