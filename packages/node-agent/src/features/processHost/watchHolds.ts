/**
 * Keeps a replica stopped through no fault of its own: its disk has been full, its group is suspended, or its database
 * has exceeded the limit.
 */
import { join } from "node:path"

import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { EngineProcesses } from "../../engines/EngineHosting.ts"
import { afterCount, type Excess } from "./core/excess.ts"
import { whyWaiting } from "./core/fullDisk.ts"
import type { DatabaseSize } from "./databaseSize.ts"
import { sizeOf } from "./measure.ts"
import { endProcess, isAlive, killProcess } from "./processes.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import { keyOf, type ReplicaRecord } from "./replicaRecord.ts"
import { hostedLimitOf, overLimit } from "./tenancy.ts"

export const watchHolds = ({ engine, fullDisk }: HostParts, home: ReplicaHome, size: DatabaseSize) => {
  /** The limit that it has exceeded. Only a running engine can say whether its data fits, so this keeps it stopped. */
  let exceeded: number | undefined
  let excess: Excess | undefined
  const isSuspended = () => home.record().tenancy?.isSuspended === true
  const isOverLimit = () => exceeded !== undefined && exceeded === hostedLimitOf(engine, home.record())
  const isLimited = () => isOverLimit() || isSuspended()
  const waitsForRoom = () => whyWaiting(fullDisk.current, keyOf(home.record()))
  const checkLimit = Effect.fnUntraced(function* (limit: number) {
    const { process } = home.record()
    const mayExceed = (yield* isAlive(process)) && (yield* size.fileBytes) > limit
    const count = mayExceed ? yield* size.nextCount : undefined
    excess = mayExceed ? afterCount(excess, count, limit, yield* monotonicMillis) : undefined
    if (excess?.mustStop !== true && !(yield* overfillsDirectory(engine, home, limit))) return
    // The reason is listed before the engine stops responding, or its stop would look like a failure.
    exceeded = limit
    excess = undefined
    // After SIGTERM, an engine that is too busy to respond would go on with its statement.
    if (mayExceed && count === undefined) yield* killProcess(process)
  })
  return {
    isOverLimit,
    /** Whether its files exceed the limit, and the engine's count has yet to decide. */
    isUndecided: () => excess !== undefined,
    /** Stores its group's settings. After a resumption or under another limit, it is judged anew. */
    configure: Effect.fnUntraced(function* (tenancy: ReplicaRecord["tenancy"]) {
      const isResumed = isSuspended() && tenancy?.isSuspended !== true
      const hasOtherLimit = tenancy?.maxBytes !== home.record().tenancy?.maxBytes
      yield* home.save({ tenancy })
      if (isResumed || hasOtherLimit) [exceeded, excess] = [undefined, undefined]
    }),
    /** Why it may not start. */
    why: () => (isLimited() ? overLimit(home.record().tenancy?.maxBytes) : waitsForRoom()),
    /** Stops it if its limit says so. Returns undefined unless it is stopped and must stay so. */
    enforce: Effect.gen(function* () {
      const limit = hostedLimitOf(engine, home.record())
      const { process } = home.record()
      if (limit === undefined || isLimited()) excess = undefined
      else yield* checkLimit(limit)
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
const overfillsDirectory = Effect.fnUntraced(function* (engine: EngineProcesses, home: ReplicaHome, limit: number) {
  const data = home.pathOf("data")
  // In this order, a Raft log that grows meanwhile cannot count.
  const bytes = Effect.zipWith(sizeOf(home.directory), sizeOf(join(data, engine.dataMarker)), (all, log) => all - log)
  return (yield* Effect.orElseSucceed(bytes, () => 0)) > copiesMax * limit + overheadBytes
})
