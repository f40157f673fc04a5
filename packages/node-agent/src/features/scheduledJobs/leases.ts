/** The leases of the jobs, as one agent uses them. */
import { Election, LeaderNote, type LeaseStore } from "@coterie/election"
import { leasesInNote } from "@coterie/election/internal/leasesInNote"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Exit } from "effect"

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
  // By holder, because two ticks of one job may contend here at the same time.
  const claims = new Map<string, { readonly name: string; readonly untilMillis: number }>()
  const extend = (name: string, holder: string) =>
    Effect.map(monotonicMillis, (now) => claims.set(holder, { name, untilMillis: now + Duration.toMillis(length) }))
  const forget = (holder: string) => Effect.sync(() => claims.delete(holder))
  const store: LeaseStore["Service"] = {
    ...leases,
    takeOver: Effect.fnUntraced(function* (name, claim) {
      if ((yield* drainState)._tag !== "Serving") return undefined
      // A drain that begins now must wait, because the job starts if this claim wins.
      yield* extend(name, claim.holder)
      return yield* Effect.onExit(leases.takeOver(name, claim), (exit) =>
        Exit.isSuccess(exit) && exit.value !== undefined ? Effect.void : forget(claim.holder)
      )
    }),
    renew: (name, by) =>
      Effect.tap(leases.renew(name, by), (isHeld) =>
        isHeld && claims.has(by.holder) ? extend(name, by.holder) : Effect.void
      ),
    release: (name, by) => Effect.andThen(forget(by.holder), leases.release(name, by))
  }
  const held = Effect.map(monotonicMillis, (now) => [
    ...new Set([...claims.values()].flatMap(({ name, untilMillis }) => (untilMillis > now ? [name] : [])))
  ])
  return { store, held }
})
