import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Ref, Semaphore } from "effect"
import { TestClock } from "effect/testing"

import { type Decision, Overrides, DecisionsUnavailable, MigrationDispatcher } from "../src/index.ts"
import { imbalanced, makeWorld, settle } from "./support/world.ts"

/** The targets of one sweep, during whose reading of the loads an operator decides. */
const targetsAfter = (decision: Decision) =>
  Effect.gen(function* () {
    const { rebalancer, snapshot } = yield* makeWorld()
    yield* Ref.set(snapshot, Effect.as(Effect.orDie((yield* Overrides).decide(decision)), imbalanced))
    const { action } = yield* rebalancer.sweepOnce
    return action._tag === "Skipped" ? [] : [...new Set(action.moves.map(({ target }) => target))].toSorted()
  }).pipe(Effect.provide(Layer.fresh(Overrides.layerMemory)))

describe("the rebalancer starts no move", () => {
  it.effect("after a pause, or to a node that was drained, even if it was planned before", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* targetsAfter({ _tag: "resume" }), ["2", "3"])
      assert.deepStrictEqual(yield* targetsAfter({ _tag: "drain", node: "2" }), ["3"])
      assert.deepStrictEqual(yield* targetsAfter({ _tag: "pause", untilMillis: 60_000 }), [])
    })
  )

  it.effect("while it cannot read the drains and pauses", () =>
    Effect.gen(function* () {
      const read = Effect.fail(new DecisionsUnavailable({ detail: "the leader has just started" }))
      const { rebalancer } = yield* Effect.provideService(makeWorld(), Overrides, {
        ...(yield* Overrides),
        read
      })
      assert.deepStrictEqual((yield* rebalancer.sweepOnce).action, {
        _tag: "Skipped",
        reason: { _tag: "metricsUnavailable", detail: "the drains and pauses cannot be read" }
      })
    }).pipe(Effect.provide(Overrides.layerMemory))
  )

  it.effect("after its loop was interrupted, as by a lost leadership", () =>
    Effect.gen(function* () {
      let started = 0
      const turn = yield* Semaphore.make(1)
      const move = Effect.andThen(
        Effect.sync(() => (started += 1)),
        Effect.sleep("1 minute")
      )
      const { rebalancer } = yield* makeWorld({
        dispatcher: Layer.succeed(MigrationDispatcher, { dispatch: () => turn.withPermit(move) })
      })
      const leading = yield* Effect.forkChild(rebalancer.run())
      yield* rebalancer.kick
      yield* settle
      yield* Fiber.interrupt(leading)
      const atLoss = started
      yield* TestClock.adjust("1 hour")
      assert.deepStrictEqual([atLoss, started], [1, 1])
    })
  )
})
