/** As much of `node:fs/promises` as the product uses, on the disk of a simulated machine. */
import type { Process } from "../world/Process.ts"

/** `node:fs/promises` of a process. */
export const fsPromisesOf = (process: Process) => {
  const { disk } = process.host
  const operate = async <A>(operation: () => A): Promise<A> => {
    const handle = { description: "a disk operation", hasRef: () => true }
    process.handles.add(handle)
    const stallMillis = Math.max(0, disk.stalledUntilMillis - process.world.timeline.now)
    await process.sleep(stallMillis + process.random.between(0.1, 2))
    process.handles.delete(handle)
    return operation()
  }
  return {
    mkdir: () => operate(() => undefined),
    readFile: (path: string, encoding?: unknown) =>
      operate(() => (encoding === undefined ? Buffer.from(disk.find(path).text) : disk.find(path).text)),
    rename: (from: string, to: string) => operate(() => disk.rename(from, to)),
    open: (path: string, flags: string) =>
      operate(() => {
        if (flags === "w") disk.create(path)
        return {
          writeFile: (text: string) => operate(() => void (disk.find(path).text = text)),
          sync: () => operate(() => disk.sync(path)),
          close: () => operate(() => undefined)
        }
      })
  }
}
