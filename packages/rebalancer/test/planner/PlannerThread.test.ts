import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"

import { defaultSettings } from "../../src/planner/core/model/settings.ts"
import { planShards } from "../../src/planner/core/planShards.ts"
import { makePlannerThread } from "../../src/planner/PlannerThread.ts"
import { clusterOf, times } from "../support/plans.ts"

const snapshot = clusterOf({ a: times(100, 1), b: [], c: [] })

const planInThread = Effect.map(
  makePlannerThread,
  (planRound) => (given) => Effect.map(planRound(given, defaultSettings, undefined), ({ plan }) => plan)
)

describe("a planner in a thread", () => {
  it.live("plans as it would here, while this thread stays free", () =>
    Effect.gen(function* () {
      const plan = yield* planInThread
      const planned = yield* plan(snapshot)
      assert.deepStrictEqual(planned.moves, planShards(snapshot).moves)
    })
  )

  it.live("plans one snapshot after another", () =>
    Effect.gen(function* () {
      const plan = yield* planInThread
      yield* plan(snapshot)
      yield* plan(snapshot)
      assert.strictEqual((yield* plan(snapshot)).moves.length, planShards(snapshot).moves.length)
    })
  )

  it.live("starts anew after a snapshot that broke it", () =>
    Effect.gen(function* () {
      const plan = yield* planInThread
      const broken = { ...snapshot, nodes: undefined as never }
      const exit = yield* Effect.exit(plan(broken))
      assert.isTrue(Exit.isFailure(exit))
      assert.strictEqual((yield* plan(snapshot)).moves.length, planShards(snapshot).moves.length)
    })
  )
})
