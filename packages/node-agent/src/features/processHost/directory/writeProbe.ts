/** Finds out whether a disk takes writes, refuses them, or lets them hang. */
import { access, constants, stat, utimes } from "node:fs/promises"

import { Effect, Fiber, Latch, Semaphore } from "effect"

import { attempt, codeOf } from "../../../runtime/engines/attempt.ts"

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

/** A second counts only if other files respond, so that a stall of the agent itself is not blamed on the disk. */
const patience = Effect.ignore(attempt("read /", () => stat("/"))).pipe(
  Effect.delay("1 second"),
  Effect.repeat({ times: hangSeconds - 1 })
)

/** Each write to a disk that hangs blocks one of Node's few threads for files. So one probe runs at a time, and others must not write meanwhile. */
export const writeProbe = Effect.fnUntraced(function* (directory: string) {
  const [turn, hung, scope] = [yield* Semaphore.make(1), yield* Latch.make(), yield* Effect.scope]
  const failure = Effect.fail(`the disk of ${directory} has not completed a write for ${hangSeconds} s`)
  const write = attempt(`write to ${directory}`, async () => {
    await access(directory, constants.W_OK)
    if (await refusesWrites(directory)) throw new Error("its disk has failed, or is read-only")
  }).pipe(
    Effect.raceFirst(patience.pipe(Effect.andThen(hung.open), Effect.andThen(Effect.never))),
    Effect.ensuring(hung.close),
    turn.withPermits(1)
  )
  return {
    hangs: (): boolean => hung.isOpen(),
    requireResponsive: Effect.suspend(() => (hung.isOpen() ? failure : Effect.void)),
    probe: Effect.flatMap(Effect.forkIn(write, scope), (writing) =>
      Effect.raceFirst(Fiber.join(writing), Effect.andThen(hung.await, failure))
    )
  }
})
