/**
 * Records which backups this node has written. A name proves nothing: an operator may have copied the file back for a
 * restore.
 */
import { readdir, stat } from "node:fs/promises"
import { dirname, join } from "node:path"

import { Effect, Schema, Semaphore } from "effect"

import { parseName } from "../../../hosting/backups/backupName.ts"
import { DiskUnavailable, type ReplicaFailure, warnOf } from "../../../hosting/replicaFailure.ts"
import { readJson, writeJson } from "../jsonFile.ts"

/** A later version may only add fields, and they must be optional. */
const Entry = Schema.Struct({
  profile: Schema.String,
  sizeBytes: Schema.Finite,
  isCopied: Schema.optional(Schema.Boolean),
  replica: Schema.optional(Schema.String),
  isVerified: Schema.optional(Schema.Boolean),
  unchecked: Schema.optional(Schema.String),
  /** Of the file system to which it was written. */
  mountPoint: Schema.optional(Schema.String),
  /** The clock has been behind its date. */
  isMisdated: Schema.optional(Schema.Boolean),
  /** It was written with a checksum, so a file without one is damaged. */
  hasChecksum: Schema.optional(Schema.Boolean),
  isDamaged: Schema.optional(Schema.Boolean),
  /** When this node learned that the id was deleted or voided, in ms since the epoch. */
  endedAt: Schema.optional(Schema.Finite)
})

const Content = Schema.Struct({
  schema: Schema.Literal("backup-index/v1"),
  files: Schema.Record(Schema.String, Entry)
})

export type BackupIndex = Effect.Success<ReturnType<typeof openBackupIndex>>

export type BackupFile = Effect.Success<BackupIndex["files"]>[number]

/** `directories` returns those of the profiles as of the last reload. */
export const openBackupIndex = Effect.fnUntraced(function* (file: string, directories: () => ReadonlyArray<string>) {
  const stored = yield* readJson(file, Content).pipe(
    Effect.tapError(warnOf("earlier backups will be neither copied nor deleted")),
    Effect.orElseSucceed(() => undefined)
  )
  const entries = new Map(Object.entries(stored?.files ?? {}))
  const lock = yield* Semaphore.make(1)
  const allDirectories = () => new Set([...directories(), ...[...entries.keys()].map((path) => dirname(path))])
  return {
    /** By absolute path. */
    entries,
    directories: allDirectories,
    update: (path: string, change: Partial<typeof Entry.Type>): void => {
      const entry = entries.get(path)
      if (entry !== undefined) entries.set(path, { ...entry, ...change })
    },
    save: lock.withPermit(
      Effect.suspend(() =>
        writeJson(file, { ...stored, schema: "backup-index/v1", files: Object.fromEntries(entries) })
      )
    ),
    /** The backups that can be read now. Those without a `profile` were written by others. */
    files: oneAtATime(async () => {
      const files = []
      for (const directory of allDirectories())
        for (const name of await readdir(directory).catch(() => [])) {
          const path = join(directory, name)
          const parsed = parseName(name)
          if (parsed === undefined) continue
          const entry = entries.get(path)
          const sizeBytes = entry?.sizeBytes ?? (await sizeOfFile(path))
          if (sizeBytes > 0) files.push({ ...parsed, ...entry, name, path, sizeBytes })
        }
      return files
    })
  }
})

/** Less than the default of `replicas.hostTimeout`, so that the finding names the cause. */
const hangSeconds = 20

/** A mount that hangs blocks a thread with each call. Node has only four for files, and the election needs them too. */
const oneAtATime = <A>(read: () => Promise<A>): Effect.Effect<A, ReplicaFailure> => {
  let running: Promise<A> | undefined
  const next: Effect.Effect<A> = Effect.suspend(() =>
    running === undefined
      ? Effect.promise(() => (running ??= read().finally(() => (running = undefined))))
      : Effect.andThen(
          Effect.promise(async () => running),
          next
        )
  )
  return Effect.timeoutOrElse(next, {
    duration: `${hangSeconds} seconds`,
    orElse: () =>
      Effect.fail(new DiskUnavailable({ message: `backup.directory has not responded for ${hangSeconds} s` }))
  })
}

/** 0 if there is no such file. */
export const sizeOfFile = (path: string): Promise<number> =>
  stat(path).then(
    (found) => (found.isFile() ? found.size : 0),
    () => 0
  )
