/** The leases of the jobs, as one agent uses them. */
import { Election, LeaderNote, type LeaseStore } from "@coterie/election"
import { leasesInNote } from "@coterie/election/internal/leasesInNote"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { Health } from "../../Health.ts"

/**
 * While this agent is draining, its `store` takes no lease, and so leaves each tick to the others. `held` names the
 * leases under which a job may be running here. `length` is their time to live.
 */
export const openLeases = Effect.fnUntraced(function* (length: Duration.Duration) {
  const { termsFence } = yield* Election
  const { named } = yield* LeaderNote
  if (!termsFence || named === undefined)
    return yield* new AgentFailed({
      key: "election.strategy",
      detail: "must have fencing tokens and notes for scheduled jobs; set it to voters or store"
    })
  const { drainState } = yield* Health
  // No document can have this name.
  const leases = yield* leasesInNote(yield* named("scheduled jobs"))
  const expiries = new Map<string, number>()
  const extend = (name: string) =>
    Effect.map(monotonicMillis, (nowMillis) => expiries.set(name, nowMillis + Duration.toMillis(length)))
  const store: LeaseStore["Service"] = {
    ...leases,
    takeOver: Effect.fnUntraced(function* (name, claim) {
      const epoch = (yield* drainState)._tag === "Serving" ? yield* leases.takeOver(name, claim) : undefined
      if (epoch !== undefined) yield* extend(name)
      return epoch
    }),
    renew: (name, by) => Effect.tap(leases.renew(name, by), (isHeld) => (isHeld ? extend(name) : Effect.void)),
    release: (name, by) =>
      Effect.suspend(() => {
        expiries.delete(name)
        return leases.release(name, by)
      })
  }
  const held = Effect.map(monotonicMillis, (nowMillis) =>
    [...expiries].flatMap(([name, untilMillis]) => (untilMillis > nowMillis ? [name] : []))
  )
  return { store, held }
})
