/**
 * Opens the file of `--from`. Only this machine sees the files beside a SQLite database, so the command makes one whole
 * database of them.
 */
import { createReadStream } from "node:fs"
import { type FileHandle, mkdtemp, open, realpath, rm, stat, statfs, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Effect, type Scope, Struct } from "effect"

import { note } from "../../../../cli/print/output.ts"
import { unpack } from "../../../../hosting/archives/unpack.ts"
import { checkLabel, isSqlite } from "../../../../hosting/backups/backupLabel.ts"
import { isBolt } from "../../../../hosting/backups/boltFile.ts"
import { describeContent, uncheckedWarning } from "../../../../hosting/backups/describeBackup.ts"
import { DiskFull, failureFrom, Refused, type ReplicaFailure, tryTo } from "../../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../../system/attempt.ts"
import { blockBytes } from "../../../../system/blockBytes.ts"
import type { BackupOrigin } from "../../model/core/unfitBackup.ts"
import { isDump, loadDump } from "./loadDump.ts"

const opened = (path: string) =>
  Effect.acquireRelease(
    tryTo(`read the backup ${path}`, () => open(path)),
    (file: FileHandle) => Effect.promise(() => file.close())
  )

const contentOf = async (path: string): Promise<AsyncIterable<Uint8Array>> =>
  (await unpack(path)) ?? createReadStream(path)

const headOf = async (path: string): Promise<Buffer> => {
  for await (const chunk of await contentOf(path)) return Buffer.from(chunk)
  return Buffer.alloc(0)
}

interface Description {
  readonly sentences: ReadonlyArray<string>
  /** From its label. */
  readonly origin?: BackupOrigin | undefined
}

/** The file is open until the scope closes, and `sentences` say what it holds. */
export const openBackup = Effect.fnUntraced(function* (
  path: string
): Effect.fn.Return<Description & { readonly file: FileHandle }, ReplicaFailure, Scope.Scope> {
  const file = yield* opened(path)
  const kind = yield* tryTo(`read the backup ${path}`, () => file.stat())
  if (kind.isDirectory())
    return yield* new Refused({
      message: `${path} is a directory; give a backup, or the database in a data directory, such as member/snap/db or db.sqlite`
    })
  if (!kind.isFile())
    return {
      file,
      sentences: [uncheckedWarning("a pipe can be read only once; give a file to see what it holds")]
    }
  // A custom host may read an archive that we cannot, so the agent judges those.
  const head = yield* Effect.promise(() => headOf(path).catch(() => Buffer.alloc(0)))
  if (isDump(head))
    return yield* built(`load ${path}`, async (target, signal) => loadDump(await contentOf(path), target, signal))
  const journal = isSqlite(head) ? yield* tryTo(`look beside ${path}`, () => journalOf(path)) : undefined
  if (journal === undefined) return { file, ...(yield* describeUnpacked(path, head)) }
  yield* note(`reading ${path} together with ${journal}`)
  return yield* Effect.mapError(
    built(`read ${path} with ${journal}`, (target) => copyDatabase(path, target)),
    (failure) =>
      failureFrom(
        failure,
        (why) =>
          `${why}; put both, unpacked, into a writable directory, run sqlite3 DATABASE ".backup whole.db", and give whole.db`
      )
  )
})

const describe = (path: string) =>
  tryTo("check the backup", async (signal): Promise<Description> => ({
    origin: await checkLabel(path, signal),
    sentences: await describeContent(path)
  }))

/** An archive is sent as it is, so a restore goes on even if this machine cannot unpack it. */
const describeUnpacked = Effect.fnUntraced(
  function* (path: string, head: Buffer) {
    const content = yield* tryTo(`read ${path}`, () => unpack(path))
    if (content === undefined || !(isSqlite(head) || isBolt(head))) return yield* describe(path)
    const copy = yield* built(`unpack ${path}`, (target, signal) => writeFile(target, withinRoom(content), { signal }))
    return Struct.omit(copy, ["file"])
  },
  Effect.scoped,
  Effect.catch((failure) =>
    failure._tag === "DataDamaged"
      ? Effect.fail(failure)
      : Effect.succeed<Description>({ sentences: [uncheckedWarning(failure.message)] })
  )
)

/** Replicas may share the disk, so half of its free space stays free. */
async function* withinRoom(bytes: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const disk = await statfs(tmpdir())
  let room = (disk.bavail * blockBytes(disk)) / 2
  for await (const chunk of bytes) {
    room -= chunk.length
    if (room < 0) throw new Error(`${tmpdir()} (TMPDIR) has too little room`)
    yield chunk
  }
}

/** A file with writes that the database lacks, or must take back. */
const journalOf = async (path: string): Promise<string | undefined> => {
  const real = await realpath(path)
  const plain = real.replace(/\.(gz|zip)$/, "")
  // gzip replaces a database, and leaves its journal. One beside a database that is still there belongs to that.
  const base = (await stat(plain).catch(ifMissing(undefined))) === undefined ? plain : real
  const candidates = [`${base}-wal`, `${base}-journal`, `${plain}-wal${real.slice(plain.length)}`]
  const files = await Promise.all(candidates.map((one) => stat(one).catch(ifMissing(undefined))))
  return candidates.find((_, index) => (files[index]?.size ?? 0) > 0)
}

/** It copies all pages in one step, so that a program that is still writing cannot make it begin again. */
const copyDatabase = async (path: string, target: string): Promise<void> => {
  const sqlite = await import("node:sqlite")
  const database = new sqlite.DatabaseSync(path, { readOnly: true, timeout: 10_000 })
  try {
    database.exec("BEGIN; SELECT 1 FROM sqlite_schema")
    await sqlite.backup(database, target, { rate: 2 ** 31 - 1 })
  } finally {
    database.close()
  }
}

/** The file loses its name once it is open, so that a command that is killed later leaves no copy of the data. */
const built = (what: string, write: (target: string, signal: AbortSignal) => Promise<void>) =>
  Effect.acquireUseRelease(
    tryTo(`write to ${tmpdir()}`, () => mkdtemp(join(tmpdir(), "coterie-"))),
    (directory) => {
      const target = join(directory, "partial")
      return tryTo(what, (signal) => write(target, signal)).pipe(
        Effect.mapError(blameTemporaryDirectory),
        Effect.andThen(Effect.zipWith(opened(target), describe(target), (file, about) => ({ file, ...about })))
      )
    },
    (directory) => Effect.promise(() => rm(directory, { recursive: true, force: true }))
  )

/** SQLite does not say which disk is full. */
const blameTemporaryDirectory = (failure: ReplicaFailure): ReplicaFailure => {
  const message = failure.message.replace("database or disk is full", `${tmpdir()} (TMPDIR) is full`)
  return message === failure.message ? failure : new DiskFull({ message })
}
