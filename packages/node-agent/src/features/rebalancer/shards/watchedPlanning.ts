/** The user's placement and the planner, with operators' drains applied and the outcome of the last attempt remembered. */
import { type ClusterSnapshot, type DecidedPlan, Placement, PlacementUnavailable, Planner } from "@coterie/rebalancer"
import { withDrains } from "@coterie/rebalancer/internal/core/backlog"
import { Duration, Effect } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import type { ShardFacts } from "../core/rules.ts"

/** Shorter than a sweep and a command wait, so that they get this failure and not their own timeout. */
const readTimeout = Duration.seconds(8)

/**
 * A new leader needs a moment to load the drains and pauses. With `readTimeout`, this stays below the 10 s that a sweep
 * waits.
 */
const overridesTimeout = Duration.millis(1500)

/** Wraps the ports of the context. A throw or a hang of the user's `read` becomes `PlacementUnavailable`. */
export const watchedPlanning = Effect.fnUntraced(function* (onPlan: (decided: DecidedPlan) => void) {
  const placement = yield* Placement
  const planner = yield* Planner
  const overrides = yield* Overrides
  let last: DecidedPlan | undefined
  let failure: ShardFacts["failure"]
  const fail = (problem: typeof failure) =>
    Effect.sync(() => {
      last = undefined
      failure = problem
    })

  const readGiven = Effect.suspend(() => placement.read).pipe(
    Effect.catchDefect((defect) => unavailable(String(defect))),
    Effect.timeoutOrElse({
      duration: readTimeout,
      orElse: () => unavailable(`no answer within ${Duration.format(readTimeout)}`)
    })
  )
  // This node's copy is empty for a moment after a restart, so a plan rests on what the leader has stored.
  const stored = (overrides.decisions?.read ?? overrides.current).pipe(
    Effect.timeout(overridesTimeout),
    Effect.catch(() => unavailable("the agents' leader has not loaded the drains and pauses yet")),
    Effect.tapError(({ detail }) => fail({ step: "plan yet", detail }))
  )
  const noted = Effect.tapError(readGiven, ({ detail }) => fail({ step: "read the placement", detail }))
  return {
    /** Reads without taking note, for reports. */
    read: Effect.zipWith(readGiven, overrides.current, (snapshot, { drained }) => withDrains(snapshot, drained)),
    placement: {
      read: Effect.zipWith(noted, stored, (snapshot, { drained }) => withDrains(snapshot, drained)),
      isCpuRelative: placement.isCpuRelative === true
    },
    planner: {
      plan: (snapshot: ClusterSnapshot) =>
        planner.plan(snapshot).pipe(
          Effect.tapError(({ message }) => fail({ step: "plan", detail: message })),
          Effect.tap((plan) =>
            Effect.sync(() => {
              if (snapshot.isTentative === true) return
              last = { snapshot, plan }
              failure = undefined
              onPlan(last)
            })
          )
        )
    },
    /** Undefined before the first plan, and after a failure. */
    last: () => last,
    facts: () => ({ failure, last })
  }
})

export type Planning = Effect.Success<ReturnType<typeof watchedPlanning>>

const unavailable = (detail: string) => Effect.fail(new PlacementUnavailable({ detail }))
