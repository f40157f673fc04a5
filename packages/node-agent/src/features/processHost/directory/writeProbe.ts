/** Finds out whether a disk takes writes, refuses them, or lets them hang. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { access, constants, stat, utimes } from "node:fs/promises"

import { Effect, Fiber, Latch, Semaphore } from "effect"

import { codeOf } from "../../../runtime/engines/attempt.ts"
import { DiskUnavailable, type ReplicaFailure, tryTo } from "../../../runtime/replicaFailure.ts"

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

/** In steps, so that a stall of the agent itself does not count. */
const seconds = (count: number) => Effect.repeat(Effect.sleep("1 second"), { times: count - 1 })

/** The same write, by another process. It ends with that process, however the write has gone. */
const writeElsewhere = (directory: string) =>
  Effect.ignore(
    tryTo(`write to ${directory}`, () => {
      const child = spawn("touch", ["-c", "-r", directory, directory], { stdio: "ignore" })
      child.unref()
      return once(child, "exit")
    })
  )

/**
 * Another disk may be holding all of Node's threads for files, so a late probe proves nothing until another process
 * hangs too.
 */
const untilHung = (directory: string) =>
  Effect.raceFirst(Effect.as(writeElsewhere(directory), false), Effect.as(seconds(hangSeconds - 2), true)).pipe(
    Effect.delay("2 seconds"),
    Effect.repeat({ until: (hangs) => hangs })
  )

/**
 * Each write to a disk that hangs blocks one of Node's few threads for files. So one probe runs at a time, and others
 * must not write meanwhile.
 */
export const writeProbe = Effect.fnUntraced(function* (directory: string) {
  const turn = yield* Semaphore.make(1)
  const hung = yield* Latch.make()
  const scope = yield* Effect.scope
  const failure = Effect.fail(
    new DiskUnavailable({
      message: `the disk of ${directory} has not completed a write for ${hangSeconds} s`
    })
  )
  const write = tryTo(`write to ${directory}`, async () => {
    await access(directory, constants.W_OK)
    if (await refusesWrites(directory)) throw new DiskUnavailable({ message: "its disk has failed, or is read-only" })
  })
  const watched = (work: Effect.Effect<void, ReplicaFailure>) =>
    work.pipe(
      Effect.raceFirst(untilHung(directory).pipe(Effect.andThen(hung.open), Effect.andThen(Effect.never))),
      Effect.ensuring(hung.close),
      turn.withPermits(1)
    )
  const requireResponsive = Effect.suspend(() => (hung.isOpen() ? failure : Effect.void))
  return {
    hangs: (): boolean => hung.isOpen(),
    requireResponsive,
    /** The time runs during `first` too, because a read can hang just as well. */
    probeAfter: (first: Effect.Effect<void, ReplicaFailure>) =>
      requireResponsive.pipe(
        Effect.andThen(Effect.forkIn(watched(Effect.andThen(first, write)), scope)),
        Effect.flatMap((writing) => Effect.raceFirst(Fiber.join(writing), Effect.andThen(hung.await, failure)))
      )
  }
})
