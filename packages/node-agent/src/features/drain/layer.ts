/** Starts the feature `drain`. */
import { type Decided, Overrides as StoredOverrides } from "@coterie/rebalancer"
import { DateTime, Effect, Layer } from "effect"

import { Status } from "../../runtime/status/Status.ts"
import { followOverrides } from "./followOverrides.ts"
import { serveOverrides } from "./handlers.ts"
import { reportUnreadable } from "./intents/reportUnreadable.ts"
import { makeOverrides } from "./makeOverrides.ts"
import { makeTurns } from "./makeTurns.ts"
import { Overrides } from "./Overrides.ts"
import { overridesStatus } from "./status.ts"
import { Turns } from "./Turns.ts"
import { Workloads } from "./Workloads.ts"
import { leadershipWorkload } from "./workloads/leadershipWorkload.ts"
import { makeWorkloads } from "./workloads/makeWorkloads.ts"
import { watchDrains } from "./workloads/watchDrains.ts"

/**
 * The libraries' layers look for the library's `Overrides`. Without it, a kind's layer or the rebalancer's loop in a
 * later feature would ignore drains.
 */
const forLibraries: Layer.Layer<never, never, Overrides> = Layer.unwrap(
  Overrides.useSync(({ decisions }) =>
    decisions === undefined ? Layer.empty : Layer.succeed(StoredOverrides, decisions)
  )
)

/** Provides `Overrides`, `Turns` and `Workloads`, makes this node follow the overrides, and serves their routes. */
export const drainLayer = Layer.effectDiscard(
  Effect.gen(function* () {
    yield* (yield* Workloads).register(yield* leadershipWorkload)
    yield* (yield* Status).show(overridesStatus, Effect.map((yield* Overrides).current, summarize))
    yield* followOverrides
    yield* watchDrains
    yield* reportUnreadable
    yield* serveOverrides
  })
).pipe(
  Layer.provideMerge([Layer.effect(Turns, makeTurns), forLibraries]),
  Layer.provideMerge([Layer.effect(Overrides, makeOverrides), Layer.sync(Workloads, makeWorkloads)])
)

const summarize = ({ drained, paused }: Decided) => {
  if (paused === null) return drained.length === 0 ? undefined : { drained }
  return { drained, pausedUntil: DateTime.formatIso(DateTime.makeUnsafe(paused.untilMillis)) }
}
