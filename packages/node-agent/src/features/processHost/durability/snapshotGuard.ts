/**
 * Makes the kernel sync the snapshots of an engine that does not.
 *
 * Say rqlite 8 on n1 takes a snapshot at entry 900. It syncs the snapshot's index, but not its pages. After a power
 * cut, n1 starts from the old pages and replays only the entries after 900, so it silently lacks the writes since its
 * previous snapshot. With the attribute `S` on the snapshots' directory, which new files inherit, each write there
 * returns only once it is on the disk.
 *
 * rqlite drafts a snapshot's WAL beside its database, and renames it over an existing file. ext4 takes such a rename as
 * a request to write the file out, and XFS does not. So on XFS the data directory gets the attribute too, for the
 * drafts to inherit. Its other files inherit it as well, and the guard takes it from them again. While no agent runs,
 * such a file is only slower.
 */
import { execFile } from "node:child_process"
import { readdir, stat } from "node:fs/promises"
import { join } from "node:path"

import { monotonicMillis } from "@coterie/membership"
import { makeFolder } from "@coterie/membership/internal/replaceFile"
import { Effect, type Fiber, Semaphore } from "effect"
import which from "which"

import { environment } from "../../../cli/process/environment.ts"
import type { EngineProcesses, UnsyncedSnapshots } from "../../../engines/EngineHosting.ts"
import { toSentence, tryTo } from "../../../hosting/replicaFailure.ts"
import { codeOf } from "../../../system/attempt.ts"
import type { ReplicaRecord } from "../replicaRecord.ts"
import { fileSystemOf } from "./fileSystem.ts"
import { syncTree } from "./syncTree.ts"

const noChattr = "chattr is not installed"

/** Fails with a clause for the operator. A file may vanish under `chattr`, so it gets a second try. */
const chattr = (...args: ReadonlyArray<string>) =>
  Effect.callback<void, string>((resume, signal) => {
    const options = { env: { PATH: environment["PATH"], LC_ALL: "C" }, timeout: 10_000, signal }
    execFile("chattr", args, options, (error, _, stderr) => {
      if (error === null) return resume(Effect.void)
      const said = /^chattr: (.+?) while /m.exec(stderr)?.[1] ?? codeOf(error)
      resume(Effect.fail(codeOf(error) === "ENOENT" ? noChattr : `chattr +S has failed (${said})`))
    })
  }).pipe(
    Effect.catchDefect(() => Effect.fail("chattr cannot be started")),
    Effect.retry({ times: 1 })
  )

type FileSystem = Effect.Success<ReturnType<typeof fileSystemOf>>

const setAttributes = (data: string, { directory }: UnsyncedSnapshots, fileSystem: FileSystem) =>
  Effect.andThen(chattr("-R", "+S", join(data, directory)), fileSystem === "xfs" ? chattr("+S", data) : Effect.void)

/** Why the attribute would not be enough. */
const riskOn = (fileSystem: FileSystem, { otherRisk }: UnsyncedSnapshots): string | undefined =>
  otherRisk ?? (fileSystem === "other" ? "the file system is neither ext4 nor XFS" : undefined)

/** Why a power cut could lose the writes of a new replica in this directory. */
export const foreseenRisk = Effect.fnUntraced(
  function* (engine: EngineProcesses, directory: string, version: string) {
    const unsynced = engine.unsyncedSnapshots?.(version)
    if (unsynced === undefined) return undefined
    const fileSystem = yield* fileSystemOf(directory)
    if (fileSystem === "memory") return undefined
    const found = yield* Effect.promise(() => which("chattr", { nothrow: true, path: environment["PATH"] }))
    return riskOn(fileSystem, unsynced) ?? (found === null ? noChattr : undefined)
  },
  // A node without its disk gets no replica anyway.
  Effect.orElseSucceed(() => undefined)
)

/**
 * For a replica that may take a snapshot at any time from now on. A failure blocks nothing; `guardSnapshots` reports
 * it.
 */
export const prepareSnapshots = Effect.fnUntraced(
  function* (engine: EngineProcesses, data: string, version: string | undefined) {
    if (engine.unsyncedSnapshots === undefined) return
    const unsynced = engine.unsyncedSnapshots(version)
    // After an upgrade, no guard would take the attribute from the new database.
    if (unsynced === undefined)
      return (yield* fileSystemOf(data)) === "xfs" ? yield* chattr("-R", "-S", data) : undefined
    const directory = join(data, unsynced.directory)
    yield* tryTo(`create ${directory}`, () => makeFolder(directory))
    yield* setAttributes(data, unsynced, yield* fileSystemOf(data))
  },
  (prepare) => Effect.ignore(prepare)
)

/** An agent that starts finds all of its replicas at once, and each process that it spawns blocks its event loop. */
const turn = Semaphore.makeUnsafe(1)

/** Also syncs the snapshots that were taken without the attribute. Fails with the reason why the next ones are at risk. */
const protect = Effect.fnUntraced(function* (data: string, unsynced: UnsyncedSnapshots, fileSystem: FileSystem) {
  if (fileSystem === "memory") return
  const attributes = yield* Effect.result(turn.withPermit(setAttributes(data, unsynced, fileSystem)))
  yield* toSentence(syncTree(join(data, unsynced.directory)))
  const risk = riskOn(fileSystem, unsynced)
  yield* risk === undefined ? Effect.fromResult(attributes) : Effect.fail(risk)
})

/** Returns a function that takes the attribute from the files that are new in the data directory, except for drafts. */
const makeExempt = (data: string) => {
  let exempted = new Set<string>()
  return Effect.fnUntraced(function* ({ draftPrefix }: UnsyncedSnapshots) {
    const files = yield* tryTo(`read ${data}`, async () => {
      const entries = await readdir(data, { withFileTypes: true })
      const paths = entries.flatMap((one) =>
        one.isFile() && !one.name.startsWith(draftPrefix) ? join(data, one.name) : []
      )
      // A new file may get the inode of the one that it replaces.
      return Promise.all(
        paths.map((path) => stat(path).then(({ birthtimeMs, ino }) => ({ path, id: `${ino}/${birthtimeMs}` })))
      )
    })
    const added = files.filter(({ id }) => !exempted.has(id)).map(({ path }) => path)
    if (added.length > 0) yield* turn.withPermit(chattr("-S", ...added))
    exempted = new Set(files.map(({ id }) => id))
  })
}

const retryMillis = 60_000

/** Protects each process of a replica, also one that was running before this agent started. */
export const guardSnapshots = Effect.fnUntraced(function* (
  engine: EngineProcesses,
  data: string,
  record: () => ReplicaRecord
) {
  const scope = yield* Effect.scope
  const exempt = makeExempt(data)
  let last: { readonly pid?: number | undefined; readonly at: number; readonly fiber: Fiber.Fiber<void> } | undefined
  let fileSystem: FileSystem | undefined
  let risk: string | undefined
  let completedPid: number | undefined
  return {
    /** Why a power cut can lose the replica's writes. */
    risk: () => risk,
    /** Call it while the replica runs. It syncs in the background. */
    poll: Effect.gen(function* () {
      const { engineVersion, process } = record()
      if (engine.completeSnapshot !== undefined && completedPid !== process?.pid)
        if (yield* Effect.orElseSucceed(engine.completeSnapshot(data), () => false)) completedPid = process?.pid
      const unsynced = engine.unsyncedSnapshots?.(engineVersion)
      if (unsynced === undefined) return void (risk = undefined)
      if (last?.pid !== process?.pid || fileSystem === undefined) fileSystem = yield* fileSystemOf(data)
      if (fileSystem === "xfs") yield* Effect.ignore(exempt(unsynced))
      const at = yield* monotonicMillis
      const isDue =
        last === undefined ||
        (last.fiber.pollUnsafe() !== undefined &&
          (last.pid !== process?.pid || (risk !== undefined && at - last.at >= retryMillis)))
      if (!isDue) return
      const work = Effect.match(protect(data, unsynced, fileSystem), {
        onSuccess: () => void (risk = undefined),
        onFailure: (why) => void (risk = why)
      })
      last = { pid: process?.pid, at, fiber: yield* Effect.forkIn(work, scope) }
    }).pipe(Effect.ignore)
  }
})
