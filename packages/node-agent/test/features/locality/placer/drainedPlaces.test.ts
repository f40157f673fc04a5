import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Schedule } from "effect"
import { TestClock } from "effect/testing"

import { AgentBlocks } from "../../../../src/AgentBlocks.ts"
import { Overrides } from "../../../../src/features/drain/Overrides.ts"
import { Groups } from "../../../../src/features/groups/Groups.ts"
import { drainedPlaces } from "../../../../src/features/locality/placer/drainedPlaces.ts"
import { withAgent } from "../../../api/withAgent.ts"

const isDrained = (found: ReadonlyArray<string>) => found.includes("r2 draining")

it.live("a drained node gets no leadership, also when no agent lives beside it", () =>
  withAgent(() =>
    Effect.gen(function* () {
      const { decisions, locality } = yield* AgentBlocks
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

it.effect("the handovers of a drain of 1,000 groups share one reading for 20 s", () =>
  Effect.gen(function* () {
    let readings = 0
    const groups = Array.from({ length: 1000 }, () => ({ replicas: [] }))
    const { draining } = yield* Effect.provideContext(
      drainedPlaces(Effect.succeed([])),
      Context.make(Overrides, { current: Effect.succeed({ drained: ["n3"] }) } as never).pipe(
        Context.add(Membership, { members: Effect.succeed([]) } as never),
        Context.add(Groups, { observer: { situation: Effect.sync(() => (readings++, { groups })) } } as never)
      )
    )
    yield* Effect.replicateEffect(Effect.andThen(draining, TestClock.adjust("1 second")), 30)
    assert.strictEqual(readings, 2)
  })
)
