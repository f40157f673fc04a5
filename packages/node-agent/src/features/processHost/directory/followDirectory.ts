/**
 * Opens the data directory whenever it appears. While it is missing, the host goes by the replicas that the state
 * directory remembers.
 */
import { randomUUID } from "node:crypto"
import { readdir } from "node:fs/promises"
import { join } from "node:path"

import { fewOf } from "@coterie/election/rules"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Result, Semaphore } from "effect"

import { DataDamaged, DiskUnavailable, Refused, tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"
import type { HostedReplicas } from "../hostedReplicas.ts"
import { isAlive } from "../processes.ts"
import type { HostParts } from "../replicaHome.ts"
import { keyOf } from "../replicaRecord.ts"
import { idFile } from "./dataDisk.ts"
import { openHostDirectory, type Owner } from "./hostDirectory.ts"
import { type LastDirectory, openLastDirectory } from "./lastDirectory.ts"
import { markStaleCopies } from "./staleCopies.ts"

/**
 * Follows it until the scope closes. A faulty disk fails only an agent's very first start, at which the configuration
 * is the likelier cause.
 */
export const followDirectory = Effect.fnUntraced(function* (
  parts: HostParts,
  replicas: HostedReplicas,
  owner: Owner,
  stateFolder: string
) {
  const { disk, keys } = parts
  const { atStart, store } = yield* openLastDirectory(stateFolder)
  const turn = yield* Semaphore.make(1)
  let place = { id: atStart?.id, path: atStart?.path ?? keys.directory }
  const current = (): LastDirectory => ({
    ...place,
    replicas: replicas.all().map(({ home }) => home.record())
  })
  /** The processes that still run on the original of this directory. */
  let originals: ReadonlyArray<number> = []
  const open = Effect.fnUntraced(
    function* (last: LastDirectory) {
      const { directory, found, pids } = yield* openOwn(parts, owner, last)
      originals = pids
      if (pids.length > 0) return yield* new DataDamaged({ message: copiedWhileRunning(keys.directory, pids) })
      yield* replicas.load(directory.records, directory)
      disk.setOpen(found)
      place = { id: found.id, path: keys.directory }
    },
    Effect.tapError((why) => Effect.sync(() => disk.setClosed(why)))
  )
  const reopen = disk.requireOpen.pipe(Effect.catch(() => open(current())))

  const first = yield* Effect.result(open(atStart ?? current()))
  // With a copy of running replicas the group still looks whole, and the operator might do the same on the next node.
  if (Result.isFailure(first))
    yield* atStart === undefined || originals.length > 0 ? Effect.fail(first.failure) : replicas.load(atStart.replicas)

  // The state directory may be full. The next poll tries again.
  const remember = Effect.ignore(Effect.suspend(() => store(current())))
  yield* Effect.acquireRelease(remember, () => remember)
  yield* Effect.suspend(() => (disk.wasOpen() ? Effect.void : reopen)).pipe(
    Effect.ignore,
    Effect.andThen(remember),
    turn.withPermits(1),
    Effect.delay("500 millis"),
    Effect.forever,
    Effect.forkScoped
  )
  return {
    /** Gives up the replicas of a missing directory, and returns them. It deletes nothing. */
    acceptDisk: Effect.gen(function* () {
      yield* disk.requireUnbarred
      if (yield* Effect.isSuccess(reopen)) return []
      const lost = current().replicas
      const running = yield* Effect.filter(lost, ({ process }) => isAlive(process))
      if (running.length > 0)
        return yield* new Refused({
          message: `replicas are still running on the old disk; bring it back, or end their processes: ${fewOf(running.map(({ process }) => String(process?.pid)))}`
        })
      yield* open({ ...place, replicas: [] })
      yield* store(current())
      return lost
    }).pipe(turn.withPermits(1))
  }
})

const copiedWhileRunning = (directory: string, pids: ReadonlyArray<number>) =>
  `${directory} is a stale copy, because its replicas are still running in the original directory (PID ${fewOf(pids.map(String))}); go back to the original, or end those processes, delete the copy and copy again`

/** Fails, and creates nothing, if the node has replicas and this is not their directory. */
const openOwn = Effect.fnUntraced(function* ({ disk, keys }: HostParts, owner: Owner, last: LastDirectory) {
  const path = keys.directory
  const before = yield* disk.read
  const names = yield* tryTo(`read ${path}`, () => readdir(path).catch(ifMissing<Array<string>>([])))
  const isOwn =
    (last.id !== undefined && before.id === last.id) || last.replicas.some((one) => names.includes(keyOf(one)))
  if (!isOwn && last.replicas.length > 0)
    return yield* new DiskUnavailable({
      message: `the replicas' data is missing from ${path}; ${last.path === path ? "mount its disk" : `it was in ${last.path}, so move it`}, or run coterie accept-disk ${owner.node} if the disk is new`
    })
  const directory = yield* openHostDirectory(keys, owner)
  const pids = yield* markStaleCopies(path, directory.records, last)
  // On a full disk, the names of the replicas identify the directory.
  if (before.id === undefined)
    yield* Effect.ignore(tryTo(`write to ${path}`, () => replaceFile(join(path, idFile), `${randomUUID()}\n`)))
  const found = yield* disk.read
  if (before.inode !== undefined && found.inode !== before.inode)
    return yield* new DiskUnavailable({ message: `${path} was replaced while the host was reading it` })
  return { directory, found, pids }
})
