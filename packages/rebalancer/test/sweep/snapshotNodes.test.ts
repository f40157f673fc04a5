import { Election } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { makeSnapshotNodes } from "../../src/index.ts"
import { makeMembership } from "../support/membership.ts"

const start = Effect.fnUntraced(function* (known: Parameters<typeof makeMembership>[0]) {
  const { become, layer } = yield* makeMembership(known)
  const leadership = { leader: "1", term: 1 }
  const election = Layer.mock(Election, { self: "1", leadership: Effect.succeed(leadership) })
  const nodes = yield* Effect.provide(makeSnapshotNodes({ grace: "60s" }), [layer, election])
  const read = (...owners) => Effect.map(nodes(owners), (all) => all.map(({ condition }) => condition).join(" "))
  return { become, leadership, read }
})

describe("makeSnapshotNodes", () => {
  it.effect("waits for every absent member and for an unknown owner, and then reports them as dead", () =>
    Effect.gen(function* () {
      const { read } = yield* start({ 1: "alive", 2: "suspect", 3: "dead", 4: "left" })
      yield* TestClock.adjust("1 hour")
      assert.strictEqual(yield* read("5", "1", "5"), "active suspect suspect suspect suspect")
      yield* TestClock.adjust("59 seconds")
      assert.strictEqual(yield* read("5"), "active suspect suspect suspect suspect")
      yield* TestClock.adjust("1 second")
      assert.strictEqual(yield* read("5"), "active dead dead dead dead")
      assert.strictEqual(yield* read(), "active dead dead dead")
    })
  )

  it.effect("counts from the first absence, and anew after a return between two calls", () =>
    Effect.gen(function* () {
      const { become, read } = yield* start({ 1: "alive", 2: "suspect", 3: "dead" })
      yield* read()
      yield* TestClock.adjust("1 minute")
      yield* become("2", "dead")
      yield* become("3", "alive")
      yield* become("3", "left")
      assert.strictEqual(yield* read(), "active dead suspect")
      yield* become("2", "alive")
      assert.strictEqual(yield* read(), "active active suspect")
    })
  )

  it.effect("counts anew in a later term", () =>
    Effect.gen(function* () {
      const { leadership, read } = yield* start({ 1: "alive", 2: "dead" })
      yield* read()
      yield* TestClock.adjust("1 hour")
      leadership.term++
      assert.strictEqual(yield* read(), "active suspect")
    })
  )
})
