/**
 * Starts a prepared replica as the first of a group. The engine knows the steps; this gives it the data and runs its
 * programs.
 */
import { createHash } from "node:crypto"
import { constants, createWriteStream } from "node:fs"
import { cp, mkdir, rename, rm } from "node:fs/promises"
import { basename, dirname, join } from "node:path"
import { pipeline } from "node:stream/promises"

import { formatBytes } from "@coterie/election/rules"
import type { FoundingSource } from "@coterie/rebalancer"
import { Effect, Redacted } from "effect"

import type { BackupTools, Founding, FoundingData } from "../../engines/EngineHosting.ts"
import { unpack } from "../../hosting/archives/unpack.ts"
import { checkLabel, dropLabel } from "../../hosting/backups/backupLabel.ts"
import { describeContent, saysEmpty } from "../../hosting/backups/describeBackup.ts"
import { hashing } from "../../hosting/backups/hashing.ts"
import { DataDamaged, DiskFull, fromSentence, Refused, toSentence, tryTo } from "../../hosting/replicaFailure.ts"
import { errorIn } from "./core/errorIn.ts"
import { prepareSnapshots } from "./durability/snapshotGuard.ts"
import { syncTree } from "./durability/syncTree.ts"
import { logSince, logSize } from "./logFile.ts"
import { type Disk, diskOf, readDisk, sizeOf } from "./measure.ts"
import { killProcess } from "./processes.ts"
import { type Runnable, toolsOf } from "./profiles.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import type { Supervised } from "./supervise.ts"
import { hostedLimitOf } from "./tenancy.ts"

export type Source =
  | Exclude<FoundingSource, { readonly _tag: "survivor" }>
  | {
      readonly _tag: "survivor"
      readonly survivor: Supervised
      readonly predecessors?: ReadonlyArray<string> | undefined
    }

/** Returns the warnings. After a failure, the replica has no process, and a survivor that was running runs again. */
export const foundGroup = Effect.fnUntraced(function* (parts: HostParts, home: ReplicaHome, source: Source) {
  const { engine, profiles } = parts
  const { member, name } = home.record()
  if (member !== undefined)
    return yield* new Refused({ message: `${name} has been started before, so it cannot found a group` })
  const profile = yield* profiles.of(home.record())
  const peers = engine.foundingPeers(home.placed(profile.flags))
  yield* home.save({ isFounding: true, member: { role: "voter", peers } })
  yield* Effect.addFinalizer(({ _tag }) =>
    _tag === "Success" ? Effect.void : Effect.ignore(killProcess(home.record().process))
  )
  const founding = foundingOf(
    home,
    profile,
    yield* scratchIn(home.directory),
    toolsOf(profiles, profile, home.record())
  )
  const data = yield* dataOf(source, founding.scratch, engine.restoreSpace)
  const limit = hostedLimitOf(engine, home.record())
  // The group would be suspended at once, and in a restore after it has given up its live data.
  if (limit !== undefined && data._tag === "backup" && (yield* sizeOf(data.file)) > limit)
    return yield* new Refused({
      message: `the backup is larger than the group's limit of ${formatBytes(limit)}; give a higher --max-size`
    })
  const warnings = yield* fromSentence(engine.found(founding, data))
  const needsAccount = parts.keys.createAccount === true && source._tag !== "survivor"
  const more = needsAccount && engine.addAccount ? yield* engine.addAccount(founding.replica) : []
  // Once this has succeeded, the old replicas may be voided, so the new one must survive a power cut.
  yield* prepareSnapshots(engine, home.pathOf("data"), profile.engineVersion)
  yield* syncTree(home.pathOf("data"))
  yield* home.enable
  yield* home.save({ isFounding: false, hasHeldData: true })
  return [...warnings, ...more]
}, Effect.scoped)

const scratchIn = (directory: string) => {
  const scratch = join(directory, "founding")
  return Effect.acquireRelease(
    Effect.as(
      tryTo(`create ${scratch}`, () => mkdir(scratch, { mode: 0o700 })),
      scratch
    ),
    () => Effect.ignore(tryTo(`delete ${scratch}`, () => rm(scratch, { recursive: true, force: true })))
  )
}

const foundingOf = (home: ReplicaHome, profile: Runnable, scratch: string, tools: BackupTools): Founding => {
  const log = home.pathOf("log")
  /** Returns how to wait for the program's end. */
  const begin = Effect.fnUntraced(function* (program: string, args?: ReadonlyArray<string>) {
    yield* killProcess(home.record().process)
    const offset = yield* logSize(log)
    const { exit } = yield* args === undefined ? home.launch(profile, "found") : home.spawn(profile, program, args)
    return Effect.gen(function* () {
      const code = yield* exit
      const output = yield* logSince(log, offset)
      const said = errorIn(output, profile.flags)
      return { code, output, failure: `${basename(program)} exited with ${code}: ${said}` }
    })
  })
  return {
    replica: home.placed(profile.flags),
    scratch,
    program: profile.program,
    ...tools,
    run: Effect.fnUntraced(function* (program: string, args: ReadonlyArray<string>) {
      const { code, failure, output } = yield* Effect.flatten(begin(program, args))
      return code === 0 ? output : yield* Effect.fail(failure)
    }, toSentence),
    launch: (until, args) =>
      Effect.flatMap(begin(profile.program, args), (end) =>
        Effect.raceFirst(
          until,
          Effect.flatMap(end, ({ failure }) => Effect.fail(failure))
        )
      ).pipe(toSentence)
  }
}

const dataOf = Effect.fnUntraced(function* (source: Source, scratch: string, restoreSpace: number) {
  if (source._tag === "empty") return source satisfies FoundingData
  const { predecessors = [] } = source
  if (source._tag === "survivor") return { ...(yield* survivorData(source.survivor)), predecessors }
  const file = join(scratch, "backup")
  yield* store("receive", source.bytes, file, restoreSpace)
  for (let depth = 0; depth < archivesMax; depth++) {
    const content = yield* tryTo("read the backup", () => unpack(file))
    if (content === undefined) break
    const hash = createHash("sha256")
    yield* store("unpack", hashing(content, hash), `${file}.partial`, restoreSpace)
    source.onUnpacked?.(hash.digest("hex"))
    yield* tryTo("unpack the backup", () => rename(`${file}.partial`, file))
  }
  const label = yield* tryTo("check the backup", (signal) => checkLabel(file, signal))
  if (source.whyRefused !== undefined) {
    const isEmpty = saysEmpty(yield* tryTo("read the backup", () => describeContent(file)))
    const message = source.whyRefused({ origin: label && { group: label.group, id: label.id }, isEmpty })
    if (message !== undefined) return yield* new Refused({ message })
  }
  if (label !== undefined) yield* tryTo("read the backup", () => dropLabel(file, label))
  const login = source.login && { ...source.login, password: Redacted.make(source.login.password) }
  return { _tag: "backup", file, login, predecessors } satisfies FoundingData
})

/** An archive may hold another one, as a tar.gz does. */
const archivesMax = 2

/** The other replicas on the disk keep a twentieth of it. */
const roomOf = ({ freeBytes, totalBytes }: Disk): number => Math.max(0, freeBytes - totalBytes / 20)

const bytesBetweenChecks = 2 ** 20

const store = Effect.fnUntraced(function* (
  verb: "receive" | "unpack",
  bytes: AsyncIterable<Uint8Array>,
  file: string,
  space: number
) {
  let size = 0
  let checkAt = 0
  async function* withinRoom() {
    for await (const chunk of bytes) {
      size += chunk.length
      if (size >= checkAt) {
        checkAt = size + bytesBetweenChecks
        const room = roomOf(await readDisk(dirname(file))) + size - chunk.length
        if (size * space > room)
          throw new DiskFull({
            message: `a restore needs ${space} times its size, and the disk has room for ${formatBytes(room)}`
          })
      }
      yield chunk
    }
  }
  yield* tryTo(`${verb} the backup`, (signal) =>
    pipeline(withinRoom(), createWriteStream(file, { mode: 0o600 }), { signal })
  )
  if (size === 0) return yield* new DataDamaged({ message: "the file is empty; give a whole backup of the engine" })
})

const survivorData = Effect.fnUntraced(function* (survivor: Supervised) {
  const { home } = survivor
  const { isFounding, name } = home.record()
  const data = home.pathOf("data")
  if (isFounding || !(yield* home.hasData)) return yield* new DataDamaged({ message: `${name} has no data to recover` })
  // One copy, and the data that the engine makes of it.
  const needed = 2 * (yield* sizeOf(data))
  const room = roomOf(yield* diskOf(data))
  if (needed > room)
    return yield* new DiskFull({
      message: `a recovery needs ${formatBytes(needed)}, and the disk has room for ${formatBytes(room)}`
    })
  const wasEnabled = yield* home.isEnabled
  yield* Effect.addFinalizer(({ _tag }) =>
    _tag === "Failure" && wasEnabled ? Effect.ignore(survivor.exclusively(home.enable)) : Effect.void
  )
  const options = { recursive: true, preserveTimestamps: true, mode: constants.COPYFILE_FICLONE }
  const copy = (to: string) =>
    Effect.andThen(
      survivor.stop,
      survivor.exclusively(Effect.uninterruptible(tryTo(`copy ${data}`, () => cp(data, to, options))))
    ).pipe(toSentence)
  return { _tag: "survivor", copy } as const
})
