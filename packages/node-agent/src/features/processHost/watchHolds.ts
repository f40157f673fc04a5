/**
 * Keeps a replica stopped through no fault of its own: its disk has been full, its group is suspended, or its database
 * has exceeded the limit.
 */
import { join } from "node:path"

import { Effect } from "effect"

import type { EngineProcesses } from "../../runtime/engines/EngineHosting.ts"
import { whyWaiting } from "./core/fullDisk.ts"
import { sizeOf } from "./measure.ts"
import { endProcess, isAlive } from "./processes.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import { keyOf } from "./replicaRecord.ts"
import { databaseBytesIn, hostedLimitOf, overLimit } from "./tenancy.ts"

export const watchHolds = ({ engine, fullDisk }: HostParts, home: ReplicaHome) => {
  /** The limit that it has exceeded. A stop empties the WAL, so the size alone would let it start again. */
  let exceeded: number | undefined
  const isOverLimit = () => exceeded !== undefined && exceeded === hostedLimitOf(engine, home.record())
  const isLimited = () => isOverLimit() || home.record().tenancy?.isSuspended === true
  const waitsForRoom = () => whyWaiting(fullDisk.current, keyOf(home.record()))
  return {
    isOverLimit,
    /** Why it may not start. */
    why: () => (isLimited() ? overLimit(home.record().tenancy?.maxBytes) : waitsForRoom()),
    /** Stops it if its limit says so. Returns undefined unless it is stopped and must stay so. */
    enforce: Effect.gen(function* () {
      const limit = hostedLimitOf(engine, home.record())
      const { process } = home.record()
      if (!isOverLimit())
        exceeded = limit !== undefined && (yield* exceedsLimit(engine, home, limit)) ? limit : undefined
      if (isLimited()) return yield* Effect.as(endProcess(process), "stopped" as const)
      return waitsForRoom() !== undefined && !(yield* isAlive(process)) ? ("diskFull" as const) : undefined
    })
  }
}

/** At its peak, the engine has this many copies of the database: the live one, snapshots, and the drafts of a backup. */
const copiesMax = 6

/** The logs of the process and the host's own files. */
const overheadBytes = 32 * 2 ** 20

/**
 * A tenant can also write beside its database, as with `ATTACH 'side.db'`, and under any name that the engine uses
 * itself. So the whole directory has a bound too. Only the Raft log is exempt, because its size depends on the
 * traffic.
 */
const exceedsLimit = Effect.fnUntraced(function* (engine: EngineProcesses, home: ReplicaHome, limit: number) {
  const data = home.pathOf("data")
  if ((yield* databaseBytesIn(engine, data)) > limit) return true
  // In this order, a Raft log that grows meanwhile cannot count.
  const bytes = Effect.zipWith(sizeOf(home.directory), sizeOf(join(data, engine.dataMarker)), (all, log) => all - log)
  return (yield* Effect.orElseSucceed(bytes, () => 0)) > copiesMax * limit + overheadBytes
})
