/**
 * Says whether `replicas.host.directory` is still the directory that the host has opened. A disk can come and go under
 * that path at any time.
 */
import { readFile, stat } from "node:fs/promises"
import { join } from "node:path"

import { Effect } from "effect"

import { DiskUnavailable, type ReplicaFailure, tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"
import { writeProbe } from "./writeProbe.ts"

/** It holds a random id, which a copy keeps. */
export const idFile = "directory-id"

/** What is at the path now. `inode` tells a copy from its original. */
interface Found {
  readonly id: string | undefined
  readonly inode: string | undefined
}

export type DataDisk = Effect.Success<ReturnType<typeof dataDisk>>

export const dataDisk = Effect.fnUntraced(function* (directory: string) {
  const { hangs, probeAfter, requireResponsive, sync, waitMillis } = yield* writeProbe(directory)
  let opened: Found | ReplicaFailure = new DiskUnavailable({
    message: `${directory} has not been opened yet`
  })
  const read = Effect.andThen(
    requireResponsive,
    tryTo(`read ${directory}`, async (): Promise<Found> => ({
      id: (await readFile(join(directory, idFile), "utf8").catch(ifMissing(undefined)))?.trim(),
      inode: await stat(directory).then(({ dev, ino }) => `${dev}/${ino}`, ifMissing(undefined))
    }))
  )
  let wasOpen = false
  let barred: ReplicaFailure | undefined
  const requireUnbarred = Effect.suspend(() => (barred === undefined ? Effect.void : Effect.fail(barred)))
  const requireSame = Effect.gen(function* () {
    const expected = opened
    if ("_tag" in expected) return yield* expected
    const { id, inode } = yield* read
    if (id !== expected.id || inode !== expected.inode)
      return yield* new DiskUnavailable({ message: `${directory} has been unmounted or replaced` })
  }).pipe(Effect.onExit(({ _tag }) => Effect.sync(() => void (wasOpen = _tag === "Success"))))
  const requireOpen = Effect.andThen(requireSame, requireUnbarred)
  return {
    read,
    /** From now on, `requireOpen` fails, so the host starts, writes and deletes nothing. */
    bar: (why: ReplicaFailure): void => void (barred = why),
    requireUnbarred,
    hangs,
    waitMillis,
    /** Comes before each write, so that nothing is created in the place of a missing disk. */
    requireOpen,
    /** The result of the last `requireOpen`, which `tendDisk` calls every few seconds. */
    wasOpen: () => wasOpen,
    /** A full disk passes, because the host must still be asked to delete replicas there. */
    requireWritable: probeAfter(requireOpen),
    /** Ends once the device has taken a write. Only `tendDisk` calls it. */
    probeDevice: Effect.andThen(probeAfter(requireOpen), sync),
    setOpen: (found: Found): void => void (opened = found),
    setClosed: (why: ReplicaFailure): void => void (opened = why)
  }
})
