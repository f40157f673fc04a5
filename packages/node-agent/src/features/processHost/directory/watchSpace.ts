/** Measures the disk twice a second, and stops and starts the replicas as `core/fullDisk.ts` explains. */
import { randomBytes } from "node:crypto"
import { rm, stat, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { monotonicMillis } from "@coterie/membership"
import { Clock, Effect, FiberHandle } from "effect"

import { tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"
import { afterFullPoll, afterPollWithRoom, type FullDisk, isFull } from "../core/fullDisk.ts"
import type { Hosted, HostedReplicas } from "../hostedReplicas.ts"
import { diskOf } from "../measure.ts"
import { isAlive, killProcess } from "../processes.ts"
import type { HostParts } from "../replicaHome.ts"
import { keyOf } from "../replicaRecord.ts"

interface Damaged {
  readonly group: string
  readonly name: string
  readonly reason: string
}

/**
 * Runs until the scope closes. Returns a function that says how many polls have found the disk full, and which replicas
 * that has damaged.
 */
export const watchSpace = Effect.fnUntraced(function* (
  parts: HostParts,
  replicas: HostedReplicas,
  stateFolder: string
) {
  const { disk, fullDisk, keys } = parts
  const reserve = makeReserve(stateFolder, keys.directory)
  const damaged = new Map<string, Damaged>()
  // On the wall clock, like the times of files. Of the time before its start, the agent knows nothing.
  let roomAt = yield* Clock.currentTimeMillis
  let timesFull = 0
  let pollsFull = 0
  const probing = yield* FiberHandle.make()
  let opened: FullDisk["started"]
  const whileFull = Effect.gen(function* () {
    ;[timesFull, pollsFull] = [timesFull + 1, pollsFull + 1]
    // No replica may start while the others are being stopped.
    fullDisk.current = afterFullPoll(fullDisk.current, fullDisk.current.waiting, yield* monotonicMillis)
    const stopped = yield* Effect.forEach(replicas.all(), (one) => stop(parts, one, roomAt), {
      concurrency: "unbounded"
    })
    for (const { damage, key } of stopped.flat()) if (damage !== undefined) damaged.set(key, damage)
    fullDisk.current = {
      ...fullDisk.current,
      waiting: new Map(stopped.flat().map(({ key, neededBytes }) => [key, neededBytes]))
    }
    // A growing replica of etcd would use the reserve up, so it gets time to exit first.
    if (parts.engine.snapshotSince !== undefined || pollsFull > 6) yield* reserve.release
  })
  const poll = Effect.gen(function* () {
    // What is at the path of a missing disk says nothing about the replicas.
    if (!disk.wasOpen()) return
    const polledAt = yield* Clock.currentTimeMillis
    const owedBytes = yield* reserve.owedBytes
    const { freeBytes, totalBytes } = yield* diskOf(keys.directory)
    const space = { totalBytes, freeBytes: freeBytes - owedBytes }
    if (isFull(space)) return yield* whileFull
    ;[roomAt, pollsFull] = [polledAt, 0]
    yield* reserve.restore
    if (!fullDisk.current.isFull && fullDisk.current.waiting.size === 0) return
    const { started } = fullDisk.current
    const probe = Effect.map(hasOpened(parts, replicas), (has) => (opened = has ? started : opened))
    if (started !== opened) yield* FiberHandle.run(probing, probe, { onlyIfMissing: true })
    fullDisk.current = afterPollWithRoom(fullDisk.current, space, started !== opened, yield* monotonicMillis)
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.ignore(poll), Effect.sleep("500 millis"))))
  return () => ({ timesFull, damaged: [...damaged.values()] })
})

/**
 * Returns nothing for a replica that keeps running. The kill takes no turn: a founding or a stop could hold that for
 * minutes.
 */
const stop = Effect.fnUntraced(
  function* ({ engine, fullDisk }: HostParts, { home, sizeBytes }: Hosted, roomAt: number) {
    const { group, isFounding, name, process } = home.record()
    const key = keyOf({ group, name })
    const isRunning = yield* isAlive(process)
    // Only a replay needs more room than the replica has had.
    if (engine.snapshotSince === undefined) return isRunning ? [] : [{ key, neededBytes: 0, damage: undefined }]
    const known = fullDisk.current.waiting.get(key)
    if (known !== undefined && !isRunning) return [{ key, neededBytes: known, damage: undefined }]
    if (isRunning) {
      yield* Effect.ignore(Effect.timeout(killProcess(process), "5 seconds"))
      yield* Effect.logWarning("ended a replica, because its disk is full", {
        event: "replicas.disk_full",
        group,
        replica: name
      })
    }
    const snapshot = yield* Effect.orElseSucceed(engine.snapshotSince(home.pathOf("data"), roomAt), () => undefined)
    const reason = `its snapshot ${snapshot} may lack writes, because its disk was filling up`
    const damage = snapshot === undefined || isFounding ? undefined : { group, name, reason }
    return [{ key, neededBytes: 2 * (yield* Effect.orElseSucceed(sizeBytes, () => 0)), damage }]
  },
  Effect.orElseSucceed(() => [])
)

/**
 * A replica shows its log once it has restored its snapshot. It need not have a leader, since the other disks may still
 * be full.
 */
const hasOpened = Effect.fnUntraced(
  function* ({ engine, fullDisk }: HostParts, replicas: HostedReplicas) {
    const home = replicas.all().find((one) => keyOf(one.home.record()) === fullDisk.current.started?.key)?.home
    if (home === undefined || engine.snapshotSince === undefined || !(yield* home.isEnabled)) return true
    return yield* Effect.as(Effect.timeout(engine.lastEntry(home.record(), home.pathOf("data")), "5 seconds"), true)
  },
  Effect.orElseSucceed(() => false)
)

const reserveBytes = 4 * 2 ** 20

/**
 * A file in the state directory that the host deletes when the disk is full. The agents' votes and the registry may
 * share the replicas' disk, and without a few free blocks, no operator could delete a group to make room.
 */
const makeReserve = (stateFolder: string, directory: string) => {
  const file = join(stateFolder, "reserve")
  /** Undefined until the first poll. */
  let state: "held" | "needless" | "released" | undefined
  const find = tryTo(`read ${file}`, async () => {
    if ((await stat(stateFolder)).dev !== (await stat(directory)).dev) return "needless" as const
    return (await stat(file).then(({ size }) => size, ifMissing(0))) < reserveBytes
      ? ("released" as const)
      : ("held" as const)
  })
  const change = (to: "held" | "released", write: () => Promise<void>) =>
    Effect.suspend(() =>
      state === (to === "held" ? "released" : "held")
        ? Effect.ignore(Effect.map(tryTo(`change ${file}`, write), () => (state = to)))
        : Effect.void
    )
  return {
    /** The free bytes that belong to the reserve, and not to the replicas. */
    owedBytes: Effect.gen(function* () {
      state ??= yield* Effect.orElseSucceed(find, () => undefined)
      return state === "released" ? reserveBytes : 0
    }),
    release: change("released", () => rm(file, { force: true })),
    // A file system that compresses would store zeros in no space.
    restore: change("held", () => writeFile(file, randomBytes(reserveBytes), { mode: 0o600 }))
  }
}
