import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { makePollSignal } from "../../../../src/features/replicas/node/localReplicas.ts"

const counting = Effect.gen(function* () {
  const signal = makePollSignal(() => Duration.seconds(10))
  let runs = 0
  yield* signal.afterEachPoll(Effect.sync(() => (runs += 1)))
  return { ...signal, runs: () => runs }
})

it.effect("runs work once for each poll, while other work hangs", () =>
  Effect.gen(function* () {
    const { afterEachPoll, announce, runs } = yield* counting
    yield* afterEachPoll(Effect.never)
    for (let poll = 0; poll < 3; poll++) yield* Effect.andThen(TestClock.adjust("10 seconds"), announce)
    yield* TestClock.adjust("1 second")
    assert.strictEqual(runs(), 3)
  })
)

it.effect("keeps running work while a poll hangs", () =>
  Effect.gen(function* () {
    const { runs } = yield* counting
    yield* TestClock.adjust("25 seconds")
    assert.strictEqual(runs(), 2)
  })
)
