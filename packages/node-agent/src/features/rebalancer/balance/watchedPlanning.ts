/** The user's placement and the planner, with operators' drains applied and the outcome of the last attempt remembered. */
import {
  type ClusterSnapshot,
  type DecidedPlan,
  Placement,
  PlacementUnavailable,
  type Plan,
  Planner
} from "@coterie/rebalancer"
import { Duration, Effect } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import { describeStranded, withDrains } from "../core/drainedShards.ts"

/** Shorter than a sweep and a command wait, so that they get this failure and not their own timeout. */
const readTimeout = Duration.seconds(8)

/** Wraps the ports of the context. A throw or a hang of the user's `read` becomes `PlacementUnavailable`. */
export const watchedPlanning = Effect.fnUntraced(function* (onPlan: (plan: Plan) => void) {
  const placement = yield* Placement
  const planner = yield* Planner
  const overrides = yield* Overrides
  let last: DecidedPlan | undefined
  let failure: string | undefined
  const fail = (problem: string) =>
    Effect.sync(() => {
      last = undefined
      failure = problem
    })

  const read = Effect.suspend(() => placement.read).pipe(
    Effect.catchDefect((defect) => unavailable(String(defect))),
    Effect.timeoutOrElse({
      duration: readTimeout,
      orElse: () => unavailable(`no answer within ${Duration.format(readTimeout)}`)
    }),
    Effect.zipWith(overrides.current, (snapshot, { drained }) => withDrains(snapshot, drained))
  )
  return {
    /** Reads without taking note, for reports. */
    read,
    placement: {
      read: Effect.tapError(read, ({ detail }) => fail(`the rebalancer cannot read the placement: ${detail}`))
    },
    planner: {
      plan: (snapshot: ClusterSnapshot) =>
        planner.plan(snapshot).pipe(
          Effect.tapError(({ message }) => fail(`the rebalancer cannot plan: ${message}`)),
          Effect.tap((plan) =>
            Effect.sync(() => {
              last = { snapshot, plan }
              failure = undefined
              onPlan(plan)
            })
          )
        )
    },
    /** Undefined before the first plan, and after a failure. */
    last: () => last,
    problems: (): ReadonlyArray<string> => (failure === undefined ? strandedIn(last) : [failure])
  }
})

/** What `watchedPlanning` makes. */
export type Planning = Effect.Success<ReturnType<typeof watchedPlanning>>

const unavailable = (detail: string) => Effect.fail(new PlacementUnavailable({ detail }))

const strandedIn = (decided: DecidedPlan | undefined): ReadonlyArray<string> =>
  decided !== undefined && "stranded" in decided.plan ? describeStranded(decided.plan.stranded) : []
