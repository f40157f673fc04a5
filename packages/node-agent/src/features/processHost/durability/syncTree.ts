/** Puts on the disk what an engine has written without syncing it. */
import { open, readdir } from "node:fs/promises"
import { dirname, join } from "node:path"

import { syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Effect, Semaphore } from "effect"

import { type ReplicaFailure, tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"

/**
 * A sync occupies one of Node's four threads for files. Large files therefore take turns, which leaves the other
 * threads to the rest of the agent. A small replica never waits for that turn.
 */
const largeFiles = Semaphore.makeUnsafe(1)
const largeBytes = 128 * 2 ** 20

/** A running engine may rename a file before the walk has opened it. The next walk finds the new name. */
const walksMax = 3

/** Syncs a directory, everything below it, and its entry in its parent. */
export const syncTree = (directory: string): Effect.Effect<void, ReplicaFailure> =>
  Effect.andThen(
    Effect.repeat(walk(directory), { until: (isWhole) => isWhole, times: walksMax - 1 }),
    tryTo(`sync ${directory}`, () => syncDirectory(dirname(directory)))
  )

/** Returns false if something has vanished meanwhile. */
const walk = Effect.fnUntraced(function* (directory: string): Effect.fn.Return<boolean, ReplicaFailure> {
  const entries = yield* tryTo(`read ${directory}`, () =>
    readdir(directory, { withFileTypes: true }).catch(ifMissing(undefined))
  )
  if (entries === undefined) return false
  const found = yield* Effect.forEach(
    entries.filter((entry) => entry.isFile() || entry.isDirectory()),
    (entry) => (entry.isFile() ? syncPath : walk)(join(directory, entry.name))
  )
  return (yield* syncPath(directory)) && !found.includes(false)
})

const syncPath = Effect.fnUntraced(function* (path: string) {
  const what = `sync ${path}`
  const file = yield* Effect.acquireRelease(
    tryTo(what, () => open(path, "r").catch(ifMissing(undefined))),
    (opened) => Effect.ignore(tryTo(what, async () => opened?.close()))
  )
  if (file === undefined) return false
  const { size } = yield* tryTo(what, () => file.stat())
  const sync = tryTo(what, () => file.sync())
  yield* size < largeBytes ? sync : largeFiles.withPermit(sync)
  return true
}, Effect.scoped)
