import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { keepViews } from "../../../../src/features/groups/observe/makePoll.ts"

const counted = Effect.fnUntraced(function* (readMillis: number = 0) {
  const counts = { views: 0, expiries: 0 }
  const read = Effect.suspend(() => {
    counts.views += 1
    const view = Effect.succeed({ number: counts.views } as never)
    return readMillis === 0 ? view : Effect.delay(view, readMillis)
  })
  const expireOwn = Effect.sync(() => void (counts.expiries += 1))
  const views = yield* keepViews(() => read, expireOwn)
  return { ...views, counts, forUser: views.read({ maxAge: "now" }) }
})

it.effect("the handovers of a drain share the last poll, whoever has taken it", () =>
  Effect.gen(function* () {
    const { counts, read, update } = yield* counted()
    const last = read({ maxAge: "any" })
    yield* Effect.replicateEffect(Effect.andThen(last, TestClock.adjust("1 second")), 30)
    assert.strictEqual(counts.views, 1)
    for (const poll of [update, read(), read({ isThorough: true })]) assert.strictEqual(yield* poll, yield* last)
    assert.strictEqual(counts.views, 4)
  })
)

const slowIfThorough = (asking) => Effect.delay(Effect.succeed({ asking } as never), asking === "all" ? 3000 : 100)

it.effect("a slow poll does not replace a later one", () =>
  Effect.gen(function* () {
    const { read, update } = yield* keepViews(slowIfThorough, Effect.void)
    const polls = yield* Effect.forkChild(Effect.all([read({ isThorough: true }), update], { concurrency: 2 }))
    yield* TestClock.adjust(3000)
    const [, later] = yield* Fiber.join(polls)
    assert.strictEqual(yield* read({ maxAge: "any" }), later)
  })
)

it.effect("a user never gets a background reading, and many users cause one reading a second", () =>
  Effect.gen(function* () {
    const { counts, forUser, read } = yield* counted()
    yield* Effect.andThen(read(), forUser)
    assert.deepStrictEqual(counts, { views: 2, expiries: 1 })
    yield* Effect.replicateEffect(Effect.andThen(TestClock.adjust(100), forUser), 20)
    assert.deepStrictEqual(counts, { views: 4, expiries: 3 })
  })
)

it.effect("users share a reading that hangs", () =>
  Effect.gen(function* () {
    const { counts, forUser } = yield* counted(3000)
    const ask = Effect.tap(Effect.forkChild(forUser), () => TestClock.adjust(1500))
    yield* Fiber.joinAll(yield* Effect.replicateEffect(ask, 2))
    assert.strictEqual(counts.views, 1)
  })
)
