/** Probes the device, ends the replicas that can store nothing, and deletes expired data. */
import { join } from "node:path"

import { Effect, Option, Schedule } from "effect"

import { warnOf } from "../../../hosting/replicaFailure.ts"
import type { HostedReplicas } from "../hostedReplicas.ts"
import { isAlive, killProcess, runsOnFailedDisk, runsWithout } from "../processes.ts"
import { deleteExpired } from "../removedReplicas.ts"
import type { HostParts, ReplicaHome } from "../replicaHome.ts"
import { replicaFiles } from "../replicaRecord.ts"

/** Runs until the scope closes. A deletion can hang with its disk, so it has its own loop. */
export const tendDisk = Effect.fnUntraced(function* (parts: HostParts, replicas: HostedReplicas) {
  for (const work of [endFailed(parts, replicas), cleanUp(parts)])
    yield* Effect.forkScoped(Effect.repeat(work, Schedule.spaced("5 seconds")))
  // Where a leader outlives its disk, the time between two probes adds to the pause of its group's writes.
  const isUrgent = () => parts.engine.leadsOnHungDisk === true && replicas.all().length > 0
  const pause = Effect.suspend(() => Effect.sleep(isUrgent() ? "1 second" : "5 seconds"))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(pause, Effect.ignore(parts.disk.probeDevice))))
})

const cleanUp = Effect.fnUntraced(function* ({ disk, expiryTime, keys }: HostParts) {
  if (yield* Effect.isSuccess(disk.requireWritable))
    yield* deleteExpired(keys, yield* expiryTime).pipe(
      Effect.catch(warnOf("the data of a removed replica is still there"))
    )
})

/** A follower that can store nothing may keep responding, and would then never be rebuilt. */
const endFailed = Effect.fnUntraced(function* (parts: HostParts, replicas: HostedReplicas) {
  const isWritable = yield* Effect.isSuccess(parts.disk.requireWritable)
  for (const { home } of replicas.all()) {
    const { group, name, process } = home.record()
    const verdict = yield* Effect.timeoutOption(cannotStore(parts, home, isWritable), "5 seconds")
    // The disk may have begun to hang, which the next probe shows.
    if (Option.isNone(verdict)) return
    if (!verdict.value) continue
    yield* Effect.logWarning("ending a replica that can no longer store its data", { group, replica: name })
    yield* Effect.ignore(Effect.timeout(killProcess(process), "1 second"))
  }
})

const cannotStore = ({ disk, engine }: HostParts, home: ReplicaHome, isWritable: boolean): Effect.Effect<boolean> => {
  const { hasHeldData, isFounding, process } = home.record()
  if (disk.hangs()) return Effect.orElseSucceed(isAlive(process), () => false)
  if (!isWritable) return runsOnFailedDisk(process)
  return hasHeldData && !isFounding
    ? runsWithout(process, home.directory, join(replicaFiles.data, engine.dataMarker))
    : Effect.succeed(false)
}
