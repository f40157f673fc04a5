import type { MemberState } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer, Ref } from "effect"
import { TestClock } from "effect/testing"

import { layerKickOnMembershipChange, Rebalancer, RebalancerOptions } from "../../src/index.ts"
import { makeMembership } from "../support/membership.ts"
import { clusterOf, makeWorld, settle } from "../support/world.ts"

const countKicks = Effect.fnUntraced(function* (
  transitions: ReadonlyArray<readonly [string, MemberState]>,
  atFirst = {}
) {
  let kicks = 0
  const kick = Effect.sync(() => {
    kicks += 1
  })
  const membership = yield* makeMembership(atFirst)
  yield* Layer.build(
    layerKickOnMembershipChange.pipe(
      Layer.provide(Layer.mock(Rebalancer, { kick, options: RebalancerOptions.make({}) })),
      Layer.provide(membership.layer)
    )
  )
  const kicksAfter: Array<number> = []
  for (const [id, state] of transitions) {
    yield* membership.become(id, state)
    kicksAfter.push(kicks)
  }
  return kicksAfter
})

describe("the kick hook", () => {
  it.effect("kicks for a new member, not for a suspicion and its refutation", () =>
    Effect.gen(function* () {
      const kicks = yield* countKicks([
        ["4", "alive"],
        ["4", "suspect"],
        ["4", "alive"]
      ])
      assert.deepStrictEqual(kicks, [1, 1, 1])
    })
  )

  it.effect("kicks for the first sign of life of a member that was only expected", () =>
    Effect.gen(function* () {
      const kicks = yield* countKicks([
        ["4", "suspect"],
        ["4", "alive"],
        ["4", "suspect"],
        ["4", "alive"]
      ])
      assert.deepStrictEqual(kicks, [0, 1, 1, 1])
    })
  )

  it.effect("kicks at its start only if a member is already gone", () =>
    Effect.gen(function* () {
      for (const [state, kicks] of Object.entries({ alive: 0, suspect: 0, dead: 1, left: 1 }))
        assert.deepStrictEqual(yield* countKicks([["4", "suspect"]], { "1": state }), [kicks])
    })
  )

  it.effect("kicks when a member dies, comes back, and leaves", () =>
    Effect.gen(function* () {
      const kicks = yield* countKicks([
        ["4", "alive"],
        ["4", "suspect"],
        ["4", "dead"],
        ["4", "alive"],
        ["4", "left"]
      ])
      assert.deepStrictEqual(kicks, [1, 1, 2, 3, 4])
    })
  )
})

describe("an elastic cluster", () => {
  it.effect("gives a fourth node load within 3 s of its arrival, with an interval of 300 s", () =>
    Effect.gen(function* () {
      const { context, dispatched, rebalancer, snapshot } = yield* makeWorld({
        cluster: clusterOf("111122223333"),
        options: { interval: Duration.seconds(300) }
      })
      const membership = yield* makeMembership({ "1": "alive", "2": "alive", "3": "alive" })
      yield* Layer.build(
        Layer.merge(Rebalancer.layerRun, layerKickOnMembershipChange).pipe(
          Layer.provide(membership.layer),
          Layer.provide(Layer.succeedContext(context))
        )
      )
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual(yield* rebalancer.recent, [])

      yield* Ref.set(snapshot, Effect.succeed(clusterOf("111122223333", [0, 0, 0, 0])))
      yield* membership.become("4", "alive")
      yield* TestClock.adjust("3 seconds")
      yield* settle

      const moves = yield* dispatched
      assert.isAtLeast(moves.length, 1)
      assert.deepStrictEqual(new Set(moves.map(({ target }) => target)), new Set(["4"]))
      assert.deepStrictEqual(
        (yield* rebalancer.recent).map(({ trigger }) => trigger),
        ["kick"]
      )
    })
  )
})
