/**
 * Makes the kernel sync the snapshots of an engine that does not.
 *
 * Say rqlite 8 on n1 takes a snapshot at entry 900. It syncs the snapshot's index, but not its pages. After a power
 * cut, n1 starts from the old pages and replays only the entries after 900, so it silently lacks the writes since its
 * previous snapshot. With the attribute `S` on the snapshots' directory, which new files inherit, each write there
 * returns only once it is on the disk.
 *
 * That is enough only on ext4. rqlite prepares a snapshot's WAL in another directory and renames it over an existing
 * file, and ext4 takes such a rename as a request to write the file out.
 */
import { execFile } from "node:child_process"
import { statfs } from "node:fs/promises"
import { join } from "node:path"

import { monotonicMillis } from "@coterie/membership"
import { makeFolder } from "@coterie/membership/internal/replaceFile"
import { Effect, type Fiber, Semaphore } from "effect"

import { environment } from "../../../cli/process/environment.ts"
import { codeOf } from "../../../runtime/engines/attempt.ts"
import type { EngineProcesses, UnsyncedSnapshots } from "../../../runtime/engines/EngineHosting.ts"
import { toSentence, tryTo } from "../../../runtime/replicaFailure.ts"
import type { ReplicaRecord } from "../replicaRecord.ts"
import { syncTree } from "./syncTree.ts"

const ext4 = 0xef_53

/** Fails with a clause for the operator. A file may vanish under `chattr`, so it gets a second try. */
const setAttribute = (directory: string) =>
  Effect.callback<void, string>((resume, signal) => {
    const options = { env: { PATH: environment["PATH"], LC_ALL: "C" }, timeout: 10_000, signal }
    execFile("chattr", ["-R", "+S", directory], options, (error, _, stderr) => {
      if (error === null) return resume(Effect.void)
      const said = /^chattr: (.+?) while /m.exec(stderr)?.[1] ?? codeOf(error)
      resume(Effect.fail(codeOf(error) === "ENOENT" ? "chattr is not installed" : `chattr +S has failed (${said})`))
    })
  }).pipe(
    Effect.catchDefect(() => Effect.fail("chattr cannot be started")),
    Effect.retry({ times: 1 })
  )

/**
 * For a replica that may take a snapshot at any time from now on. A failure blocks nothing; `guardSnapshots` reports
 * it.
 */
export const prepareSnapshots = (engine: EngineProcesses, data: string, version: string | undefined) => {
  const unsynced = engine.unsyncedSnapshots?.(version)
  if (unsynced === undefined) return Effect.void
  const directory = join(data, unsynced.directory)
  return Effect.ignore(
    Effect.andThen(
      tryTo(`create ${directory}`, () => makeFolder(directory)),
      setAttribute(directory)
    )
  )
}

/** An agent that starts finds all of its replicas at once, and each process that it spawns blocks its event loop. */
const turn = Semaphore.makeUnsafe(1)

/** Also syncs the snapshots that were taken without the attribute. Fails with the reason why the next ones are at risk. */
const protect = Effect.fnUntraced(function* (data: string, { directory: name, otherRisk }: UnsyncedSnapshots) {
  const directory = join(data, name)
  const attribute = yield* Effect.result(turn.withPermit(setAttribute(directory)))
  yield* toSentence(syncTree(directory))
  if (otherRisk !== undefined) return yield* Effect.fail(otherRisk)
  const { type } = yield* toSentence(tryTo(`read ${directory}`, () => statfs(directory)))
  if (type !== ext4) return yield* Effect.fail("the file system is not ext4")
  yield* Effect.fromResult(attribute)
})

const retryMillis = 60_000

/** Protects each process of a replica, also one that was running before this agent started. */
export const guardSnapshots = Effect.fnUntraced(function* (
  engine: EngineProcesses,
  data: string,
  record: () => ReplicaRecord
) {
  const scope = yield* Effect.scope
  let last: { readonly pid?: number | undefined; readonly at: number; readonly fiber: Fiber.Fiber<void> } | undefined
  let risk: string | undefined
  return {
    /** Why a power cut can lose the replica's writes. */
    risk: () => risk,
    /** Call it while the replica runs. It works in the background. */
    poll: Effect.gen(function* () {
      const { engineVersion, process } = record()
      const unsynced = engine.unsyncedSnapshots?.(engineVersion)
      if (unsynced === undefined) return void (risk = undefined)
      const at = yield* monotonicMillis
      const isDue =
        last === undefined ||
        (last.fiber.pollUnsafe() !== undefined &&
          (last.pid !== process?.pid || (risk !== undefined && at - last.at >= retryMillis)))
      if (!isDue) return
      const work = Effect.match(protect(data, unsynced), {
        onSuccess: () => void (risk = undefined),
        onFailure: (why) => void (risk = why)
      })
      last = { pid: process?.pid, at, fiber: yield* Effect.forkIn(work, scope) }
    })
  }
})
