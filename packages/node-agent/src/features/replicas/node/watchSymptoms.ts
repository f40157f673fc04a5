/**
 * Keeps the facts about a replica that cannot wait for the next poll: it has no leader, its group does not reach it, or
 * its disk hangs.
 */
import { monotonicMillis } from "@coterie/membership"
import { Effect, FiberMap, Schedule } from "effect"

import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import { isSame, keyOf, type Named } from "../model/core/Named.ts"
import { isolationMillis, type Observation } from "../model/core/replicaHealth.ts"
import type { CheckedHost, DiskFaults, Listed } from "./checkedHost.ts"

/** A replica that is not known to have a leader. Times are in ms of the monotonic clock. */
interface Leaderless {
  /** When it first and last said so. */
  said?: { readonly first: number; readonly last: number } | undefined
  /** The coordinator's word that it hangs counts until then. */
  hungUntil?: number | undefined
}

export type Symptoms = Effect.Success<ReturnType<typeof watchSymptoms>>

/** Runs until the scope closes. It asks only the replicas that lack a leader, so it sends nothing at rest. */
export const watchSymptoms = Effect.fnUntraced(function* (
  { engine, host }: { readonly engine: OpenEngine; readonly host: CheckedHost },
  listed: () => Listed
) {
  const leaderless = new Map<string, Leaderless>()
  const stalled = new Set<string>()
  const probes = yield* FiberMap.make<string>()
  const suspended = new Set<string>()
  const disk = yield* followDisk(host, () => suspended.clear())
  const probe = Effect.fnUntraced(function* (replica: Named, known: Leaderless) {
    const said = yield* askForLeader(engine, replica)
    const now = yield* monotonicMillis
    if (said === "none") known.said = { first: known.said?.first ?? now, last: now }
    if (now > (known.hungUntil ?? now)) known.hungUntil = undefined
    const isOver =
      said === "leader" || said === "refused" || !listed().some((one) => isSame(one)(replica) && one.isRunning)
    if (isOver) leaderless.delete(keyOf(replica))
    return isOver
  })
  const watch = Effect.fnUntraced(function* (replica: Named, more?: { readonly hungUntil: number }) {
    const key = keyOf(replica)
    const known = leaderless.get(keyOf(replica))
    const state = Object.assign(known ?? {}, more)
    leaderless.set(key, state)
    const probing = Effect.repeat(probe(replica, state), {
      until: (isOver) => isOver,
      schedule: Schedule.spaced("1 second")
    })
    if (known === undefined) yield* FiberMap.run(probes, key, probing)
  })
  return {
    disk,
    areAbsent: () => leaderless.size === 0 && stalled.size === 0 && suspended.size === 0 && !disk().isHung,
    /** Follows a replica until it has a leader. */
    watch,
    /** Takes the verdict of `health/watchStalls.ts`. */
    noteStall: (replica: Named, isStalled: boolean): void => {
      if (isStalled) stalled.add(keyOf(replica))
      else stalled.delete(keyOf(replica))
    },
    /** Takes the verdict of `health/suspendHungLeaders.ts`, which holds until the disk has caught up. */
    noteSuspension: (replica: Named): void => void suspended.add(keyOf(replica)),
    /** Asks it now. */
    askForLeader: Effect.fnUntraced(function* (replica: Named) {
      const said = yield* askForLeader(engine, replica)
      if (said === "none") yield* watch(replica)
      return said
    }),
    of: (replica: Listed[number]): Pick<Observation, "hang" | "isIsolated"> => {
      const { hungUntil, said } = leaderless.get(keyOf(replica)) ?? {}
      const isLeaderless =
        said !== undefined && said.last - said.first >= isolationMillis(replica.electionTimeoutMillis)
      const hasHungDisk = disk().isHung || suspended.has(keyOf(replica))
      return {
        hang: hasHungDisk ? "disk" : hungUntil === undefined ? undefined : "process",
        isIsolated: isLeaderless || stalled.has(keyOf(replica))
      }
    }
  }
})

const askForLeader = (engine: OpenEngine, { group }: Named) =>
  (engine.session().groups?.status(group) ?? Effect.never).pipe(
    Effect.match({
      onSuccess: (status) => (status.leader === undefined ? ("none" as const) : ("leader" as const)),
      onFailure: ({ reason }) => (reason._tag === "Unauthorized" ? ("refused" as const) : undefined)
    }),
    Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.undefined })
  )

const followDisk = Effect.fnUntraced(function* ({ diskFaults }: CheckedHost, whenInTime: () => void) {
  let faults: DiskFaults = { isHung: false, timesFull: 0 }
  if (diskFaults !== undefined)
    yield* diskFaults.pipe(
      Effect.map((now) => {
        faults = now
        if ((now.waitMillis ?? 0) === 0) whenInTime()
      }),
      Effect.ignore,
      Effect.delay("1 second"),
      Effect.forever,
      Effect.forkScoped
    )
  return () => faults
})
