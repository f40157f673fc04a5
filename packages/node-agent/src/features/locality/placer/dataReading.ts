/**
 * The thorough reading against which placement's transfers are checked. The agent's readings also cover the members
 * that only other agents can reach.
 */
import { Membership } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect, Exit } from "effect"

import type { NamedReading } from "../../../engines/core/chooseReadings.ts"
import { findGroup } from "../../../engines/core/mayLead.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { Health } from "../../../Health.ts"

const placementKeepsMillis = 60_000

/** Both a reading and a drain take longer with more groups, so a fixed pace would make the cost quadratic. */
const drainKeepsMillis = (engines: ReadonlyArray<NamedReading>): number => {
  const groups = engines.reduce((sum, { reading }) => sum + reading.groups.length, 0)
  return Math.min(placementKeepsMillis, Math.max(10_000, 100 * groups))
}

/** The reading of `check` compares the replicas' data, so many transfers share one. */
export const makeDataReading = Effect.fnUntraced(function* (stopDeadline: Duration.Duration) {
  const { drainState } = yield* Health
  const health = yield* EngineHealth
  const thorough = health.inspect({ nodes: [(yield* Membership).self], isThorough: true })
  // A node that stops without a handover costs an election, in which any replica may win.
  const inTime = Effect.timeoutOrElse(thorough, {
    duration: Duration.divideUnsafe(stopDeadline, 5),
    orElse: () => health.inspect({ maxAge: "any" })
  })
  const forDrain = yield* makeSteadyCache(inTime, (exit) => drainKeepsMillis(Exit.isSuccess(exit) ? exit.value : []))
  const forPlacement = yield* makeSteadyCache(thorough, placementKeepsMillis)
  const readings = Effect.flatMap(drainState, ({ _tag }) => (_tag === "Serving" ? forPlacement : forDrain).get)
  let last: ReadonlyArray<NamedReading> = []
  return {
    recent: (group: string) => Effect.map(readings, (engines) => findGroup((last = engines), group)),
    /** What `recent` has returned last. It never waits, because the duration of a transfer counts as its cost. */
    last: (group: string) => Effect.sync(() => findGroup(last, group))
  }
})
