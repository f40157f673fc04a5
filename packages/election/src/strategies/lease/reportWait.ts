/** Tells people of a wait for the lease. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { DateTime, Duration, Effect } from "effect"

import type { ContenderTiming } from "./core/leaseContenderState.ts"
import type { LeaseWait } from "./core/leaseWait.ts"

/** Says what the node is waiting for, and until when. */
export const describeWait = ({ holder, leftMillis }: LeaseWait): Effect.Effect<string> =>
  Effect.map(DateTime.now, (now) => {
    const cause =
      holder === undefined
        ? "the store has lost the lease, restarted or failed over, and an earlier leader may still be running"
        : `${holder} is not renewing its lease, but may still be running`
    const left = Duration.seconds(Math.ceil(leftMillis / 1000))
    const until = DateTime.formatIso(DateTime.addDuration(now, left)).replace(/\.\d+Z$/, "Z")
    return `${cause}; waiting for its lease to expire at ${until}, in ${Duration.format(left)}`
  })

/** Warns of a wait that is longer than an ordinary failover: when it begins, and seldom while it lasts. */
export const makeWaitLog = (name: string, { ttlMillis }: ContenderTiming) => {
  const longMillis = Math.min(1.2 * ttlMillis, 20_000)
  let waits = 0
  let isLogged = false
  return (wait: LeaseWait | undefined): Effect.Effect<void> => {
    if (wait === undefined) isLogged = false
    if (wait === undefined || wait.leftMillis <= longMillis) return Effect.void
    if (!isLogged) waits++
    isLogged = true
    const waitMillis = Math.ceil(wait.leftMillis)
    return Effect.flatMap(describeWait(wait), (reason) =>
      Effect.logWarning(waiting, { name, reason, waitMillis })
    ).pipe(logSeldom(`wait for lease: ${name} ${waits}`))
  }
}

const waiting =
  'this process cannot lead before an earlier lease has expired. If its holder is gone, see "End a wait" in docs/developers/deploys.md'

/** Warns of the case in which `storeOutage` makes a fault of such a store longer. */
export const warnOfLostWrites = (system: string): Effect.Effect<void> =>
  Effect.logWarning(
    "this store can lose writes. If it is down for longer than the lease while a process stops, is cut off or has just begun to lead, no process leads for the whole storeOutage afterwards",
    { store: system }
  )
