/** As much of `node:fs` as the product uses, on the disk of a simulated machine. */
import { constants } from "node:fs"
import { callbackify, promisify } from "node:util"

import type { Process } from "../world/Process.ts"

const fsPromisesOf = (process: Process) => {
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
    access: () => operate(() => undefined),
    rm: (path: string) => operate(() => void disk.files.delete(path)),
    stat: (path: string) => operate(() => statsOf(disk.find(path).text.length)),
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

const statsOf = (size: number) => ({ size: BigInt(size), mode: 0o600n, dev: 0n, isFile: () => true })

/** `node:fs` of a process. A descriptor is the file's path, and `write` serves only the standard error output. */
export const fsOf = (process: Process, stderr: { readonly write: (bytes: Uint8Array) => unknown }) => {
  const { disk } = process.host
  const promises = fsPromisesOf(process)
  const writeLog = async (_: number, bytes: Uint8Array) => {
    stderr.write(bytes)
    return { bytesWritten: bytes.length }
  }
  return {
    constants,
    promises,
    readFile: callbackify((path: string, _options: unknown) => promises.readFile(path)),
    stat: callbackify((path: string, _options: unknown) => promises.stat(path)),
    write: Object.assign(() => {}, { [promisify.custom]: writeLog }),
    existsSync: (path: string) => disk.files.has(path),
    fstatSync: () => ({ isFile: () => false }),
    readFileSync: (path: string) => disk.find(path).text,
    openSync: (path: string, flags: string) => (flags === "w" && disk.create(path), path),
    writeSync: (path: string, text: string) => void (disk.find(path).text = text),
    fsyncSync: (path: string) => disk.sync(path),
    closeSync: () => {},
    renameSync: (from: string, to: string) => disk.rename(from, to)
  }
}
