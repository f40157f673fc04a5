// @effect-diagnostics effectFnImplicitAny:off
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { keepPolling } from "../../src/leadership/keepPolling.ts"
import { SuspendClock } from "../../src/leadership/SuspendClock.ts"

const pass = (millis) => Effect.repeat(TestClock.adjust(10), { times: millis / 10 - 1 })

/** A node that rests for a second, and is polled every 10 ms otherwise. */
const resting = Effect.fnUntraced(function* (isHolder) {
  const node = { polls: [], checks: 0, restMillis: 1000, suspendedMillis: 0, listener: undefined }
  const polled = {
    poll: Effect.map(Clock.currentTimeMillis, (now) => void node.polls.push(now)),
    restsUntilMillis: () => (node.checks++, node.restMillis),
    isHolder: () => isHolder,
    afterEvents: (listener) => void (node.listener = listener)
  }
  yield* keepPolling(polled, Duration.millis(10)).pipe(
    Effect.provideService(SuspendClock, { suspendedMillis: () => node.suspendedMillis }),
    Effect.forkScoped({ startImmediately: true })
  )
  yield* pass(500)
  return node
})

it.effect("a follower sleeps until its rest ends", () =>
  Effect.gen(function* () {
    const node = yield* resting(false)
    assert.isBelow(node.checks, 5)
    yield* pass(510)
    assert.deepStrictEqual(node.polls, [1000, 1010])
  })
)

it.effect("an event that ends the rest is followed by the next regular poll", () =>
  Effect.gen(function* () {
    const node = yield* resting(false)
    node.restMillis = 500
    node.listener()
    yield* pass(10)
    assert.deepStrictEqual(node.polls, [510])
  })
)

it.effect("a holder is polled within an interval after a suspend has ended its lease", () =>
  Effect.gen(function* () {
    const node = yield* resting(true)
    node.suspendedMillis = 5000
    yield* pass(10)
    assert.isNotEmpty(node.polls)
  })
)
