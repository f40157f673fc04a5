import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"

import { withAgent } from "../../../api/withAgent.ts"
import { AgentServices } from "../../../builtInAgent.ts"

const isDrained = (found: ReadonlyArray<string>) => found.includes("r2 draining")

it.live("a drained node gets no leadership, also when no agent lives beside it", () =>
  withAgent(() =>
    Effect.gen(function* () {
      const { decisions, locality } = yield* AgentServices
      if (decisions === undefined || locality === undefined) return assert.fail("parts are off")
      const obstacles = Effect.andThen(locality.evaluateNow, locality.explain("orders")).pipe(
        Effect.map(({ voters }) => voters.map(({ id, obstacle }) => `${id} ${obstacle}`))
      )
      yield* decisions.decide({ _tag: "drain", node: "r2" })
      const during = yield* Effect.repeat(obstacles, {
        until: isDrained,
        schedule: Schedule.spaced("20 millis")
      })
      assert.notInclude(during, "r3 draining")
      yield* decisions.decide({ _tag: "undrain", node: "r2" })
      yield* Effect.repeat(obstacles, {
        until: (found) => !isDrained(found),
        schedule: Schedule.spaced("20 millis")
      })
    })
  )
)
