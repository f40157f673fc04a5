/** What whole agents ask of their engine while nothing happens, on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three } from "./fleet.ts"

it.effect(
  "at rest all features share one poll, and an alarm causes an inspection of its group alone",
  () =>
    Effect.gen(function* () {
      const { create, says, start, state } = yield* makeFleet("learner", { mode: "advise", interval: "10s" })
      for (let index = 0; index < 25; index++) create(`t${index}`, three)
      state.damaged = []
      yield* start(...three)
      yield* says("status", /25 groups on 3 nodes/)
      yield* Effect.sleep("10 seconds")
      state.statuses = 0
      state.inspectedAtOnce.clear()
      yield* Effect.sleep("30 seconds")
      assert.isAtMost(state.statuses / 75, 7, "one poll every 5 s")

      state.alarms["t7"] = ["NOSPACE"]
      yield* Effect.sleep("8 seconds")
      assert.deepStrictEqual([...state.inspectedAtOnce], ["t7"])
    }).pipe(quickly),
  // Polling 25 groups takes over a minute of processor time on a slow machine.
  400_000
)
