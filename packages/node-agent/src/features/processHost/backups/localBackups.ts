/** The backups on this node. The feature `replicas` says when to take one, because it knows which replicas may serve. */
import { createReadStream } from "node:fs"
import { access, constants, rename, rm } from "node:fs/promises"
import { basename, dirname, join, resolve } from "node:path"

import { syncDirectory } from "@coterie/membership/internal/replaceFile"
import type { BackupStore } from "@coterie/rebalancer"
import { Clock, Duration, Effect, type Scope, Semaphore, Struct } from "effect"

import { checkLabel, checksumMismatch, endsWithHash, labelled } from "../../../hosting/backups/backupLabel.ts"
import { formatName, parseName } from "../../../hosting/backups/backupName.ts"
import { describeContent } from "../../../hosting/backups/describeBackup.ts"
import {
  failureFrom,
  Refused,
  type ReplicaFailure,
  toSentence,
  tryTo,
  warnOf
} from "../../../hosting/replicaFailure.ts"
import type { BackupKeys } from "../config.ts"
import type { Owner } from "../directory/hostDirectory.ts"
import { syncTree } from "../durability/syncTree.ts"
import type { HostedReplicas } from "../hostedReplicas.ts"
import { toolsOf } from "../profiles.ts"
import type { HostParts, ReplicaHome, Run } from "../replicaHome.ts"
import type { ReplicaRecord } from "../replicaRecord.ts"
import { type BackupFile, type BackupIndex, openBackupIndex, sizeOfFile } from "./backupIndex.ts"
import { copyBackups } from "./copyBackups.ts"
import { expiredAmong, newestById } from "./core/retention.ts"
import { lastBackupIn, requireMounted } from "./requireMounted.ts"
import { removeDraft, requireRoom, writeDraft } from "./writeDraft.ts"

interface BackupParts extends HostParts {
  readonly owner: Owner
  readonly replicas: HostedReplicas
}

const keysOf = ({ profiles }: HostParts, profile = ""): BackupKeys | undefined =>
  profiles.current().get(profile)?.backup

const profilesWithBackups = ({ profiles }: HostParts) =>
  [...profiles.current()].flatMap(([profile, { backup }]) => (backup ? { profile, backup } : []))

const directoriesOf = (parts: HostParts): ReadonlyArray<string> =>
  profilesWithBackups(parts).map(({ backup }) => resolve(backup.directory))

/** Files stay while their profile has no `backup`. */
const keepMillisOf = (parts: HostParts, profile: string | undefined): number =>
  Duration.toMillis(keysOf(parts, profile)?.keep ?? Duration.infinity)

/** Several agents may share a directory. */
const draftIn = (directory: string, { cluster, node }: Owner): string =>
  resolve(directory, `.${encodeURIComponent(cluster)}@${encodeURIComponent(node)}.partial`)

export const localBackups = Effect.fnUntraced(function* (parts: BackupParts, stateDirectory: string, run: Run) {
  const index = yield* openBackupIndex(join(stateDirectory, "backups.json"), () => directoriesOf(parts))
  const copier = yield* copyBackups(index, (profile) => keysOf(parts, profile))
  const turn = yield* Semaphore.make(1)
  yield* Effect.forEach(index.directories(), (directory) => removeDraft(draftIn(directory, parts.owner))).pipe(
    turn.withPermits(1),
    Effect.forkScoped
  )
  const listed = ({ isCopied, profile, takenAt, ...file }: BackupFile) => ({
    ...Struct.omit(file, ["endedAt", "hasChecksum", "mountPoint", "path"]),
    takenAt,
    isOwn: profile !== undefined,
    expiresAt: takenAt + keepMillisOf(parts, profile),
    isCopied: keysOf(parts, profile)?.command === undefined ? isCopied : isCopied === true
  })
  const fileOf = async (name: string) => {
    const file = (await run(index.files)).find((one) => one.name === name)
    if (file === undefined) throw new Error(`${parts.owner.node} has no backup ${name}`)
    return file
  }
  // A mount that hangs must block only one thread.
  const checking = yield* Semaphore.make(1)
  const check = (file: BackupFile) => checking.withPermit(isSound(index, file))
  const store: BackupStore = {
    status: async () => ({
      schedules: profilesWithBackups(parts).map(({ backup, profile }) => ({
        profile,
        everyMs: Duration.toMillis(backup.every),
        isCopying: backup.command !== undefined
      })),
      copyProblem: copier.problem()
    }),
    list: async () => (await run(index.files)).map(listed),
    take: async (...request) =>
      listed(await run(Effect.tap(turn.withPermit(take(parts, index, ...request)), copier.wake))),
    // Writes to a disk that hangs must not pile up, and the next poll calls this again.
    prune: (known) => run(Effect.asVoid(turn.withPermitsIfAvailable(1)(prune(parts, index, known, check)))),
    describe: async (name) => describeContent((await fileOf(name)).path),
    isSound: async (name) => run(check(await fileOf(name))),
    async *read(name) {
      const file = await fileOf(name)
      if (!(await run(isSound(index, file)))) throw checksumMismatch()
      yield* createReadStream(file.path)
    }
  }
  return store
})

type Approve = Parameters<BackupStore["take"]>[1]

/** Fails if the draft must not become a backup. */
const verify = Effect.fnUntraced(function* (
  { engine, profiles }: HostParts,
  record: ReplicaRecord,
  draft: string,
  approve: Approve
) {
  const check = Effect.flatMap(profiles.of(record), (profile) => {
    const tools = toolsOf(profiles, profile, record)
    return engine.backup?.findDamage?.(draft, tools) ?? Effect.undefined
  })
  const file = yield* Effect.match(toSentence(check), {
    onSuccess: (damage) => (damage === undefined ? {} : { damage }),
    onFailure: (unchecked) => ({ unchecked })
  })
  return yield* Effect.tryPromise({
    try: async () => approve?.(file),
    catch: (cause) => failureFrom(cause)
  })
})

/**
 * The request for a backup makes rqlite take a snapshot, even if it then fails. All voters do so at about the same
 * time, so a power cut would lose the same writes on each.
 */
const withSnapshotSynced = Effect.fnUntraced(function* <A>(
  { engine }: HostParts,
  home: ReplicaHome,
  request: Effect.Effect<A, string, Scope.Scope>
) {
  const response = yield* Effect.result(request)
  if (engine.unsyncedSnapshots?.(home.record().engineVersion) !== undefined)
    yield* toSentence(syncTree(home.pathOf("data")))
  return yield* Effect.fromResult(response)
})

const take = Effect.fnUntraced(function* (
  parts: BackupParts,
  index: BackupIndex,
  ...[replica, approve, onProgress]: Parameters<BackupStore["take"]>
) {
  const { engine, owner, replicas } = parts
  const home = replicas.find(replica)?.home
  const spec = home?.record().spec
  if (home === undefined || spec === undefined || engine.backup === undefined)
    return yield* new Refused({ message: `this node cannot back up ${replica.name} of ${replica.group}` })
  const keys = keysOf(parts, spec.profile)
  if (keys === undefined)
    return yield* new Refused({ message: `backups are off; set replicas.profiles.${spec.profile}.backup` })
  // The directory may be on the replicas' disk, and nothing must be created in its place.
  yield* parts.disk.requireOpen
  const mountPoint = yield* requireMounted(index, keys.directory)
  let expectedBytes = 0
  for (const file of engine.backup.files)
    expectedBytes += yield* Effect.promise(() => sizeOfFile(join(home.pathOf("data"), file)))
  const about = { group: replica.group, id: spec.id, takenAt: yield* Clock.currentTimeMillis }
  const name = formatName(about, owner.node)
  const draft = draftIn(keys.directory, owner)
  const path = resolve(keys.directory, name)
  const hasRoomForCopy = yield* Effect.isSuccess(
    Effect.tryPromise(() => requireRoom(home.directory, 2 * expectedBytes))
  )
  const stream = Effect.map(engine.backup.stream(home.record(), { hasRoomForCopy }), (chunks) =>
    labelled(chunks, about)
  )
  const sizeBytes = yield* writeDraft(draft, expectedBytes, withSnapshotSynced(parts, home, stream), onProgress)
  const verdict = yield* verify(parts, home.record(), draft, approve)
  const hasChecksum = (yield* tryTo(`check ${draft}`, (signal) => checkLabel(draft, signal))) !== undefined
  // The entry comes first, because a file without one would never be copied or deleted.
  const entry = { profile: spec.profile, sizeBytes, replica: replica.name, mountPoint, hasChecksum, ...verdict }
  index.entries.set(path, entry)
  yield* Effect.onError(index.save, () => Effect.sync(() => index.entries.delete(path)))
  yield* tryTo(`write a backup to ${keys.directory}`, () =>
    rename(draft, path).then(() => syncDirectory(keys.directory))
  )
  return { ...about, ...entry, name, path }
}, Effect.scoped)

/** The entry of a missing file outlasts `keep` by this long, because its disk may come back. */
const missingMillisMax = Duration.toMillis("7 days")

const awaitsCopy = (parts: HostParts, { isCopied, profile }: BackupFile): boolean =>
  isCopied !== true && keysOf(parts, profile)?.command !== undefined

/** An id's files go only if the newest one, which stays, is sound now. Otherwise the next poll takes the one before. */
const withSoundSuccessor = Effect.fnUntraced(function* (
  expired: ReadonlyArray<BackupFile>,
  newest: ReadonlyMap<string, BackupFile>,
  check: (file: BackupFile) => Effect.Effect<boolean, ReplicaFailure>
) {
  const sound = yield* Effect.filter(
    Map.groupBy(expired, ({ id }) => id),
    ([id, files]) => {
      const kept = newest.get(id)
      if (kept === undefined || files.includes(kept)) return Effect.succeed(true)
      // On a read-only disk, every poll would read the whole file in vain.
      const directory = dirname((files[0] ?? kept).path)
      return tryTo(`delete in ${directory}`, () => access(directory, constants.W_OK)).pipe(
        Effect.andThen(check(kept)),
        Effect.tapError(warnOf("an expired backup is still there")),
        Effect.orElseSucceed(() => false)
      )
    }
  )
  return sound.flatMap(([, files]) => files)
})

const prune = Effect.fnUntraced(function* (
  parts: BackupParts,
  index: BackupIndex,
  { endedIds, superseded, suspect = [] }: Parameters<BackupStore["prune"]>[0],
  check: (file: BackupFile) => Effect.Effect<boolean, ReplicaFailure>
) {
  // A clone may share its original's directory.
  if (!(yield* Effect.isSuccess(parts.disk.requireUnbarred))) return
  // A suspended group takes no new backups, and one of the old ones may be its way out.
  const suspended = new Set(
    parts.replicas
      .all()
      .flatMap(({ home }) => (home.record().tenancy?.isSuspended === true ? (home.record().spec?.id ?? []) : []))
  )
  const own = (yield* index.files)
    .filter(({ profile }) => profile !== undefined)
    .map((file) =>
      Object.assign(file, {
        keepMillis:
          (suspended.has(file.id) && !endedIds.includes(file.id)) || awaitsCopy(parts, file)
            ? Infinity
            : keepMillisOf(parts, file.profile),
        isSuspect: file.isDamaged === true || suspect.includes(file.name)
      })
    )
  const now = yield* Clock.currentTimeMillis
  const trustedNow = yield* parts.expiryTime
  const ended = new Set(endedIds)
  const justEnded = own.filter(({ endedAt, id }) => endedAt === undefined && ended.has(id))
  for (const { path } of justEnded) index.update(path, { endedAt: now })
  const misdated = own.filter(({ isMisdated, takenAt }) => isMisdated !== true && takenAt > now)
  for (const { path } of misdated) index.update(path, { isMisdated: true })
  const present = new Set(own.map(({ path }) => path))
  const gone = [...index.entries].flatMap(([path, { profile }]) => {
    const age = trustedNow - (parseName(basename(path))?.takenAt ?? 0)
    return present.has(path) || age < keepMillisOf(parts, profile) + missingMillisMax ? [] : path
  })
  const expired = expiredAmong(own, new Set(superseded), trustedNow)
  for (const { group, name, path } of yield* withSoundSuccessor(expired, newestById(own, trustedNow), check))
    // A file that a power cut brought back would have no entry, and would never be deleted.
    yield* tryTo(`delete ${path}`, () => rm(path, { force: true }).then(() => syncDirectory(dirname(path)))).pipe(
      Effect.map(() => gone.push(path)),
      Effect.andThen(
        Effect.logInfo("deleted an expired backup", { event: "replicas.backup_expired", group, backup: name })
      ),
      Effect.catch(warnOf("an expired backup is still there"))
    )
  const lastBackups = new Set(directoriesOf(parts).map((directory) => lastBackupIn(index, directory)))
  const forgotten = gone.filter((path) => !lastBackups.has(path))
  for (const path of forgotten) index.entries.delete(path)
  if (justEnded.length + misdated.length + forgotten.length > 0) yield* index.save
})

/**
 * Reads a whole backup, to find damage since it was written. An earlier release's snapshot of etcd has a checksum too,
 * and its SQLite file has none.
 */
const isSound = Effect.fnUntraced(function* (index: BackupIndex, file: BackupFile) {
  const { group, hasChecksum, isDamaged = false, name, path, sizeBytes } = file
  const matches = yield* tryTo(`check ${path}`, async (signal) =>
    // Only a snapshot of etcd has 32 bytes after its pages.
    hasChecksum === true || sizeBytes % 512 === 32 ? endsWithHash(path, signal) : true
  )
  if (isDamaged === !matches) return matches
  index.update(path, { isDamaged: !matches })
  if (!matches)
    yield* Effect.logWarning("a backup no longer matches its checksum; check its disk", {
      event: "replicas.backup_damaged",
      group,
      backup: name
    })
  // If this fails, the next agent finds the damage again.
  yield* Effect.ignore(index.save)
  return matches
})
