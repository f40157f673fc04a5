/** Keeps a replica stopped through no fault of its own: its disk has been full, its group is suspended, or its database has exceeded the limit. */
import { Effect } from "effect"

import { whyWaiting } from "./core/fullDisk.ts"
import { endProcess, isAlive } from "./processes.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import { keyOf } from "./replicaRecord.ts"
import { exceedsLimit, hostedLimitOf, overLimit } from "./tenancy.ts"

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
      const [limit, { process }] = [hostedLimitOf(engine, home.record()), home.record()]
      if (!isOverLimit())
        exceeded = limit !== undefined && (yield* exceedsLimit(engine, home, limit)) ? limit : undefined
      if (isLimited()) return yield* Effect.as(endProcess(process), "stopped" as const)
      return waitsForRoom() !== undefined && !(yield* isAlive(process)) ? ("diskFull" as const) : undefined
    })
  }
}
