import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Queue } from "effect"

import { batched } from "../../src/stores/batched.ts"

/** `sent` gets each batch, with the means to answer it. */
const makeLine = Effect.fnUntraced(function* (limits = {}) {
  const sent = yield* Queue.unbounded<{
    items: unknown
    answer: Deferred.Deferred<ReadonlyArray<string>, string>
  }>()
  const call = batched((items: ReadonlyArray<string>) => {
    const answer = Deferred.makeUnsafe<ReadonlyArray<string>, string>()
    return Effect.andThen(Queue.offer(sent, { items, answer }), Deferred.await(answer))
  }, limits)
  const start = (...items: Array<string>) =>
    Effect.forEach(items, (item) => Effect.forkChild(call(item), { startImmediately: true }))
  return { next: Queue.take(sent), start }
})

it.effect("calls that come during a batch form the next, and each gets its own result or the batch's error", () =>
  Effect.gen(function* () {
    const { next, start } = yield* makeLine()
    const early = yield* start("a", "b")
    const first = yield* next
    const late = yield* start("c", "d")
    yield* Deferred.succeed(first.answer, ["A", "B"])
    const second = yield* next
    yield* Deferred.fail(second.answer, "down")
    assert.deepStrictEqual(
      [first.items, second.items],
      [
        ["a", "b"],
        ["c", "d"]
      ]
    )
    assert.deepStrictEqual(yield* Effect.forEach(early, Fiber.join), ["A", "B"])
    assert.deepStrictEqual(yield* Effect.forEach(late, (fiber) => Effect.flip(Fiber.join(fiber))), ["down", "down"])
  })
)

it.effect("a batch has a limited size, and one item for each key", () =>
  Effect.gen(function* () {
    const { next, start } = yield* makeLine({ sizeMax: 2, keyOf: (item) => item[0] })
    yield* start("a1", "a2", "b1", "c1")
    const first = yield* next
    yield* Deferred.fail(first.answer, "down")
    assert.deepStrictEqual(
      [first.items, (yield* next).items],
      [
        ["a1", "b1"],
        ["a2", "c1"]
      ]
    )
  })
)

it.effect("a batch whose callers have given up holds up no other, and a call that was given up is not sent", () =>
  Effect.gen(function* () {
    const { next, start } = yield* makeLine()
    const hanging = yield* start("a")
    yield* next
    const [gone] = yield* start("b", "c")
    yield* Fiber.interruptAll([gone, ...hanging])
    assert.deepStrictEqual((yield* next).items, ["c"])
  })
)
