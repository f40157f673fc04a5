/**
 * The small file that a voter keeps. It is replaced atomically: write a temporary file, sync it, rename it, and sync
 * the directory.
 */
import { readFile } from "node:fs/promises"
import { dirname, resolve } from "node:path"

import { replaceFile, syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Effect, Record, Option, Schedule, Schema, Semaphore } from "effect"

import type { ShardCounts } from "../../leadership/ShardCounts.ts"
import { PromisedEpoch, PromiseStoreFailed, StoredSettings } from "./PromiseStore.ts"

const Content = Schema.Struct({
  promised: PromisedEpoch,
  voted: Schema.optionalKey(StoredSettings),
  /** The number of shards of each kind that runs among these voters. */
  shards: Schema.optionalKey(Schema.Record(Schema.String, Schema.Int))
})
type Content = typeof Content.Type

const decode = Schema.decodeUnknownSync(Schema.fromJsonString(Content))

/** The content is no secret: as the umask says. */
const fileMode = 0o666

/** The election and the shards of one process change the same file. */
const mutexes = new Map<string, Semaphore.Semaphore>()

const attempt = <A>(operation: "load" | "save", location: string, run: () => Promise<A>) =>
  Effect.tryPromise({ try: run, catch: (cause) => new PromiseStoreFailed({ operation, location, cause }) })

/** A missing file has no promise. */
export const readStateFile = (path: string): Effect.Effect<Content, PromiseStoreFailed> =>
  attempt("load", resolve(path), async () => {
    try {
      const content = decode(await readFile(path, "utf8"))
      // A replacement may have been cut short right before this: a power cut could still bring the old promise back.
      await syncDirectory(dirname(path))
      return content
    } catch (cause) {
      if (cause instanceof Error && "code" in cause && cause.code === "ENOENT") return { promised: 0 }
      throw cause
    }
  })

/** Returns once the change would survive a power cut. Creates the directory if necessary. */
export const changeStateFile = (
  given: string,
  change: (saved: Content) => Partial<Content>
): Effect.Effect<void, PromiseStoreFailed> => {
  const path = resolve(given)
  const mutex = mutexes.get(path) ?? Semaphore.makeUnsafe(1)
  mutexes.set(path, mutex)
  return readStateFile(path).pipe(
    Effect.flatMap((saved) => {
      const text = JSON.stringify({ ...saved, ...change(saved) })
      return text === JSON.stringify(saved)
        ? Effect.void
        : attempt("save", path, () => replaceFile(path, `${text}\n`, fileMode))
    }),
    mutex.withPermits(1),
    // Half a replacement is none; leaving in the middle would only leak the open file.
    Effect.uninterruptible
  )
}

/** The numbers of shards in this file. */
export const countsInFile = (path: string): ShardCounts => ({
  read: (kind) =>
    Effect.map(readStateFile(path), ({ shards: all = {} }) =>
      Option.getOrUndefined(Option.map(Record.get(all, kind), (shards) => ({ shards, place: "the state file" })))
    ),
  // The election reports a file that cannot be written.
  keep: (kind, shards) =>
    changeStateFile(path, (saved) => ({ shards: { ...saved.shards, [kind]: shards } })).pipe(
      Effect.retry(Schedule.spaced("1 second")),
      Effect.ignore
    )
})
