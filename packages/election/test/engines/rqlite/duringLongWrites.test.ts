/** The orders of events that a real node cannot be made to show. `openReads.e2e.test.ts` of locality has the real one. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Option } from "effect"
import { TestClock } from "effect/testing"

import { makeReadable } from "../../../src/engines/rqlite/duringLongWrites.ts"

/** A node that has answered one status, and then applies a long write. */
const busyNode = Effect.fnUntraced(function* (collections = 3) {
  const node = { run: 1, position: 7, collections, restores: 0, statuses: 0, idle: Latch.makeUnsafe(true) }
  const requests = {
    status: Effect.suspend(() => {
      node.statuses += 1
      const state = {
        position: node.position,
        run: String(node.run),
        lastChange: "a",
        survivesRestarts: false
      }
      return Effect.as(node.idle.await, state)
    }),
    collect: Effect.void,
    vars: Effect.sync(() => {
      const ends = Array.from({ length: 256 }, () => 0)
      for (let count = 0; count < node.collections; count++) ends[count % 256] = node.run * 1e6 + count
      return { memstats: { NumGC: node.collections, PauseEnd: ends }, store: { num_restores: node.restores } }
    })
  }
  const readable = makeReadable(yield* Effect.scope)(requests)
  yield* readable
  yield* node.idle.close
  /** Undefined if it does not answer in this time. */
  const within = Effect.fnUntraced(function* (millis: number) {
    const fiber = yield* Effect.forkChild(Effect.timeoutOption(readable, millis), { startImmediately: true })
    yield* TestClock.adjust(millis)
    return Option.getOrUndefined(yield* Fiber.join(fiber))
  })
  return { node, within }
})

describe("during a long write, readable", () => {
  it.effect("waits once, keeps one status open, and claims nothing about changes", () =>
    Effect.gen(function* () {
      const { node, within } = yield* busyNode()
      assert.include(yield* within(200), { position: 7, run: "1", lastChange: undefined })
      for (let count = 0; count < 5; count++) {
        node.collections += 200
        assert.include(yield* within(1), { position: 7, run: "1" })
      }
      assert.strictEqual(node.statuses, 2)
      node.position = 9
      yield* Effect.andThen(node.idle.open, TestClock.adjust(1))
      assert.include(yield* within(1), { position: 9, lastChange: "a" })
    })
  )

  it.effect.each([{ run: 2 }, { run: 2, collections: 0 }, { restores: 1 }, { collections: 259 }])(
    "does not answer from the last status after %j",
    (change) =>
      Effect.gen(function* () {
        const { node, within } = yield* busyNode()
        Object.assign(node, change)
        assert.isUndefined(yield* within(200))
        assert.isUndefined(yield* within(200))
      })
  )

  it.effect("does not take two processes without a collection for the same", () =>
    Effect.gen(function* () {
      const { node, within } = yield* busyNode(0)
      node.run = 2
      assert.isUndefined(yield* within(200))
    })
  )

  it.effect("does not answer with a status that the process sent before it ended", () =>
    Effect.gen(function* () {
      const { node, within } = yield* busyNode()
      yield* within(200)
      node.run = 2
      yield* Effect.forkChild(Effect.delay(node.idle.open, 10))
      assert.include(yield* within(20), { run: "2" })
    })
  )
})
