/** Finds out whether a disk takes writes, refuses them, or lets them hang. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { access, constants, stat, utimes } from "node:fs/promises"

import { syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Effect, Fiber, Latch, Semaphore } from "effect"

import { DiskUnavailable, type ReplicaFailure, tryTo } from "../../../hosting/replicaFailure.ts"
import { codeOf } from "../../../system/attempt.ts"

/** A dead disk still serves reads from the cache, so this writes the directory's times, which needs no free space. */
export const refusesWrites = (directory: string): Promise<boolean> =>
  stat(directory)
    .then(({ atime, mtime }) => utimes(directory, atime, mtime))
    .then(
      () => false,
      (cause: unknown) => ["EIO", "EROFS"].includes(codeOf(cause))
    )

/** Longer than a snapshot freezes a file system. */
const hangSeconds = 30

/** A write that takes less than this is not late. */
const graceMillis = 1000
const stepMillis = 250

/** The probe for a shell, with the directory in `$1`. It ends once the device has taken the write, or has refused it. */
export const probeScript = 'touch -c -r "$1" "$1"; sync "$1"'

const writeElsewhere = (directory: string) =>
  Effect.ignore(
    tryTo(`write to ${directory}`, () => {
      const child = spawn("/bin/sh", ["-c", probeScript, "sh", directory], { stdio: "ignore" })
      child.unref()
      return once(child, "exit")
    })
  )

/**
 * Counts how long a write has been waiting, in steps, so that a stall of the agent itself does not count. Another disk
 * may be holding all of Node's threads for files, so a late write proves nothing until another process waits too.
 */
const countWait = (directory: string, note: (millis: number) => void) =>
  Effect.gen(function* () {
    for (let millis = graceMillis + stepMillis; ; millis += stepMillis) {
      yield* Effect.sleep(stepMillis)
      note(millis)
    }
  }).pipe(
    Effect.raceFirst(writeElsewhere(directory)),
    Effect.delay(graceMillis),
    Effect.ensuring(Effect.sync(() => note(0))),
    Effect.forever
  )

/**
 * Each write to a disk that hangs blocks one of Node's few threads for files. So one probe runs at a time, and others
 * must not write meanwhile.
 */
export const writeProbe = Effect.fnUntraced(function* (directory: string) {
  const turn = yield* Semaphore.make(1)
  const hung = yield* Latch.make()
  const scope = yield* Effect.scope
  const waits = { write: 0, sync: 0 }
  const waitMillis = () => Math.max(waits.write, waits.sync)
  const failure = Effect.fail(
    new DiskUnavailable({
      message: `the disk of ${directory} has not completed a write for ${hangSeconds} s`
    })
  )
  const write = tryTo(`write to ${directory}`, async () => {
    await access(directory, constants.W_OK)
    if (await refusesWrites(directory)) throw new DiskUnavailable({ message: "its disk has failed, or is read-only" })
  })
  const watched = (kind: keyof typeof waits, work: Effect.Effect<void, ReplicaFailure>) =>
    Effect.raceFirst(
      work,
      countWait(directory, (millis) => {
        waits[kind] = millis
        if (waitMillis() >= 1000 * hangSeconds) hung.openUnsafe()
        else hung.closeUnsafe()
      })
    )
  const requireResponsive = Effect.suspend(() => (hung.isOpen() ? failure : Effect.void))
  return {
    hangs: (): boolean => hung.isOpen(),
    /** How long the disk has kept a probe waiting. It is 0 for the first second. */
    waitMillis,
    requireResponsive,
    /** The time runs during `first` too, because a read can hang just as well. */
    probeAfter: (first: Effect.Effect<void, ReplicaFailure>) =>
      requireResponsive.pipe(
        Effect.andThen(Effect.forkIn(turn.withPermit(watched("write", Effect.andThen(first, write))), scope)),
        Effect.flatMap((writing) => Effect.raceFirst(Fiber.join(writing), Effect.andThen(hung.await, failure)))
      ),
    /**
     * XFS takes the probe's write in memory, so only a sync shows that the device has stalled. One loop does that, and
     * no other caller waits for a disk that is merely slow.
     */
    sync: watched(
      "sync",
      tryTo(`sync ${directory}`, () => syncDirectory(directory))
    )
  }
})
