/** Streams a backup to the disk, under a name that no backup has. */
import { type FileHandle, open, rm } from "node:fs/promises"
import { dirname } from "node:path"
import { pipeline } from "node:stream/promises"

import { makeFolder } from "@coterie/membership/internal/replaceFile"
import { Effect, type Scope } from "effect"

import { DiskFull, Failed, fromSentence, tryTo } from "../../../hosting/replicaFailure.ts"
import { readDisk } from "../measure.ts"

/** The rest of the disk is left to the replicas. */
const percentMax = 85

/** One sync at the end would hold up those of the replicas and of the election. */
const bytesPerSync = 32 * 1024 * 1024

/** A replica that hangs must not keep the other groups from their backups. */
const stallMinutes = 2

export const removeDraft = (path: string): Effect.Effect<void> =>
  Effect.ignore(tryTo(`delete ${path}`, () => rm(path, { force: true })))

/** Returns its size once it is whole and durable. The draft is deleted with the scope, unless it has been renamed. */
export const writeDraft = Effect.fnUntraced(function* (
  path: string,
  expectedBytes: number,
  source: Effect.Effect<AsyncIterable<Uint8Array>, string, Scope.Scope>,
  onProgress?: (writtenBytes: number) => void
) {
  const directory = dirname(path)
  const what = `write a backup to ${directory}`
  yield* Effect.acquireRelease(removeDraft(path), () => removeDraft(path))
  const file = yield* Effect.acquireRelease(
    tryTo(what, async () => {
      await makeFolder(directory, 0o700)
      await requireRoom(directory, expectedBytes)
      return open(path, "wx", 0o600)
    }),
    (opened) => Effect.ignore(tryTo(what, () => opened.close()))
  )
  const output = yield* Effect.acquireRelease(
    Effect.sync(() => file.createWriteStream({ highWaterMark: 1024 * 1024, autoClose: false })),
    (opened) => Effect.sync(() => opened.destroy())
  )
  const write = Effect.flatMap(fromSentence(source), (chunks) =>
    tryTo("finish the backup", async (signal) => {
      await pipeline(syncing(chunks, file, directory, onProgress), output, { signal })
      await file.sync()
    })
  )
  const stalled = Effect.gen(function* () {
    for (let seen = -1; seen < output.bytesWritten; yield* Effect.sleep(`${stallMinutes} minutes`))
      seen = output.bytesWritten
    return yield* new Failed({ message: `the backup has made no progress for ${stallMinutes} minutes` })
  })
  yield* Effect.raceFirst(Effect.scoped(write), stalled)
  return output.bytesWritten
})

export const requireRoom = async (directory: string, bytes: number): Promise<void> => {
  const { freeBytes, totalBytes } = await readDisk(directory)
  // Some network file systems report no size.
  if (totalBytes > 0 && totalBytes - freeBytes + bytes > (totalBytes * percentMax) / 100)
    throw new DiskFull({ message: `its disk would be more than ${percentMax} % full` })
}

/** Each sync runs while the next part arrives. */
async function* syncing(
  chunks: AsyncIterable<Uint8Array>,
  file: FileHandle,
  directory: string,
  onProgress?: (writtenBytes: number) => void
) {
  let written = 0
  let unsynced = 0
  let sync = Promise.resolve()
  for await (const chunk of chunks) {
    yield chunk
    written += chunk.length
    onProgress?.(written)
    unsynced += chunk.length
    if (unsynced < bytesPerSync) continue
    await sync
    unsynced = 0
    sync = file.datasync().then(() => requireRoom(directory, 0))
    sync.catch(() => {})
  }
  await sync
}
