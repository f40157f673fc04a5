import { nothingDecided } from "@coterie/rebalancer/internal/core/decided"
import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"

import { Overrides } from "../../../../src/features/drain/Overrides.ts"
import { makeTransferCause } from "../../../../src/features/locality/placer/placedGroups.ts"
import { Health } from "../../../../src/Health.ts"

/** The cause of a handover, or why it must not begin, at an agent whose copy of the overrides is still empty. */
const verdict = (read, { state = "Serving" } = {}) =>
  makeTransferCause.pipe(
    Effect.flatMap((cause) => cause("g", "n2")),
    Effect.match({ onSuccess: ({ kind }) => kind, onFailure: ({ message }) => message }),
    Effect.provideContext(
      Context.make(Overrides, { current: Effect.succeed(nothingDecided), decisions: { read } } as never).pipe(
        Context.add(Health, { drainState: Effect.succeed({ _tag: state }) } as never)
      )
    )
  )

const stored = (fields = {}) => Effect.succeed({ ...nothingDecided, ...fields })

it.effect("an agent that has just started does not act against a pause or a drain", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* verdict(stored()), "locality")
    assert.include(yield* verdict(stored({ paused: { untilMillis: 1 } })), "operators paused")
    assert.include(yield* verdict(stored({ drained: ["n2"] })), "before this agent heard of a drain")
  })
)

it.effect("without the agents' leader, only a drain hands over", () =>
  Effect.gen(function* () {
    const noLeader = Effect.fail({ detail: "n1 knows of no leader" })
    assert.include(yield* verdict(noLeader), "n1 knows of no leader")
    assert.strictEqual(yield* verdict(noLeader, { state: "Draining" }), "drain")
  })
)
