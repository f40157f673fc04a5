/** Measures the disk twice a second, and stops and starts the replicas as `core/fullDisk.ts` explains. */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Effect, FiberHandle } from "effect"

import { afterFullPoll, afterPollWithRoom, type FullDisk, isFull } from "../core/fullDisk.ts"
import type { Hosted, HostedReplicas } from "../hostedReplicas.ts"
import { diskOf } from "../measure.ts"
import { isAlive, killProcess } from "../processes.ts"
import type { HostParts } from "../replicaHome.ts"
import { keyOf } from "../replicaRecord.ts"
import { makeReserve } from "./reserve.ts"

interface Damaged {
  readonly group: string
  readonly name: string
  readonly reason: string
}

/** Runs until the scope closes. Returns a function that says how many polls have found the disk full, and which replicas that has damaged. */
export const watchSpace = Effect.fnUntraced(function* (
  parts: HostParts,
  replicas: HostedReplicas,
  stateFolder: string
) {
  const { disk, fullDisk, keys } = parts
  const reserve = makeReserve(stateFolder, keys.directory)
  const damaged = new Map<string, Damaged>()
  // On the wall clock, like the times of files. Of the time before its start, the agent knows nothing.
  let [roomAt, timesFull] = [yield* Clock.currentTimeMillis, 0]
  const probing = yield* FiberHandle.make()
  let opened: FullDisk["started"]
  const whileFull = Effect.gen(function* () {
    timesFull += 1
    // No replica may start while the others are being stopped.
    fullDisk.current = afterFullPoll(fullDisk.current, fullDisk.current.waiting, yield* monotonicMillis)
    const { waiting } = fullDisk.current
    const stop = Effect.fnUntraced(
      function* (one: Hosted) {
        const key = keyOf(one.home.record())
        if (yield* isAlive(one.home.record().process)) {
          if (parts.engine.snapshotSince === undefined) return []
          const damage = yield* killAndCheck(parts, one, roomAt)
          if (damage !== undefined) damaged.set(key, damage)
        }
        return [[key, waiting.get(key) ?? (yield* neededBytes(parts, one))] as const]
      },
      Effect.orElseSucceed(() => [])
    )
    const stopped = yield* Effect.forEach(replicas.all(), stop, { concurrency: "unbounded" })
    fullDisk.current = { ...fullDisk.current, waiting: new Map(stopped.flat()) }
    yield* reserve.release
  })
  const poll = Effect.gen(function* () {
    // What is at the path of a missing disk says nothing about the replicas.
    if (!disk.wasOpen()) return
    const [polledAt, owedBytes] = [yield* Clock.currentTimeMillis, yield* reserve.owedBytes]
    const { freeBytes, totalBytes } = yield* diskOf(keys.directory)
    const space = { totalBytes, freeBytes: freeBytes - owedBytes }
    if (isFull(space)) return yield* whileFull
    roomAt = polledAt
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

/** The kill takes no turn: a founding or a stop could hold that for minutes. */
const killAndCheck = Effect.fnUntraced(function* ({ engine }: HostParts, { home }: Hosted, roomAt: number) {
  const { group, isFounding, name, process } = home.record()
  yield* Effect.ignore(Effect.timeout(killProcess(process), "5 seconds"))
  yield* Effect.logWarning("ended a replica, because its disk is full", {
    event: "replicas.disk_full",
    group,
    replica: name
  })
  const snapshot = yield* Effect.orElseSucceed(
    engine.snapshotSince?.(home.pathOf("data"), roomAt) ?? Effect.undefined,
    () => undefined
  )
  return snapshot === undefined || isFounding
    ? undefined
    : { group, name, reason: `its snapshot ${snapshot} may lack writes, because its disk was filling up` }
})

/** Only a replay needs more room than the replica has had. */
const neededBytes = ({ engine }: HostParts, { sizeBytes }: Hosted) =>
  engine.snapshotSince === undefined ? Effect.succeed(0) : Effect.map(sizeBytes, (bytes) => 2 * bytes)

/** A replica shows its log once it has restored its snapshot. It need not have a leader, since the other disks may still be full. */
const hasOpened = Effect.fnUntraced(
  function* ({ engine, fullDisk }: HostParts, replicas: HostedReplicas) {
    const home = replicas
      .all()
      .find((one) => keyOf(one.home.record()) === fullDisk.current.started?.key)?.home
    if (home === undefined || engine.snapshotSince === undefined || !(yield* home.isEnabled)) return true
    return yield* Effect.as(
      Effect.timeout(engine.lastEntry(home.record(), home.pathOf("data")), "5 seconds"),
      true
    )
  },
  Effect.orElseSucceed(() => false)
)
