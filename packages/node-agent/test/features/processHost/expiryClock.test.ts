import { assert, it } from "@effect/vitest"
import { Clock, Effect, Logger } from "effect"

import { makeExpiryClock } from "../../../src/features/processHost/expiryClock.ts"

const hour = 3_600_000
const year = 365 * 24 * 3_600_000

/** The expiry times in hours, for readings of the hours that have passed and the wall clock's error. */
const timesAfter = Effect.fnUntraced(function* (earlier: number | undefined, ...readings: Array<[number, number]>) {
  let elapsed = 0
  let error = 0
  const clock = {
    currentTimeMillis: Effect.sync(() => elapsed * hour + error),
    currentTimeMillisUnsafe: () => elapsed * hour + error,
    monotonicTimeNanos: Effect.sync(() => BigInt(elapsed * hour) * 1_000_000n)
  }
  const withClock = Effect.provideService(Clock.Clock, clock)
  const time = withClock(yield* withClock(makeExpiryClock(earlier)))
  const times = []
  for ([elapsed, error] of readings) times.push((yield* time) / hour)
  return times
})

const timesAt = (...readings: Array<[number, number]>) => timesAfter(undefined, ...readings)

it.effect("goes on from the previous agent's time for a day", () =>
  Effect.map(timesAfter(-100 * hour, [1, 0], [23, 0], [25, 0]), (times) =>
    assert.deepStrictEqual(times, [-99, -77, 25])
  )
)

it.effect("ignores a jump forward that is corrected within a day, each time", () =>
  Effect.map(timesAt([1, year], [20, year], [21, 0], [40, year]), (times) =>
    assert.deepStrictEqual(times, [1, 20, 21, 40])
  )
)

it.effect("follows a jump forward after a day, and a jump back at once", () =>
  Effect.map(timesAt([1, 100 * hour], [25, 100 * hour], [26, -6 * hour]), (times) =>
    assert.deepStrictEqual(times, [1, 125, 20])
  )
)

it.effect("gives a second jump a day of its own", () =>
  Effect.map(timesAt([1, hour], [24, year], [26, year], [27, hour]), (times) =>
    assert.deepStrictEqual(times, [1, 24, 26, 27])
  )
)

it.effect("warns once of each jump forward", () =>
  Effect.gen(function* () {
    const jumps = []
    const logger = Logger.make(({ message: [, { seconds }] }) => jumps.push(seconds))
    yield* Effect.provide(timesAt([1, hour], [2, hour], [3, 0], [4, 2 * hour]), Logger.layer([logger]))
    assert.deepStrictEqual(jumps, [3600, 7200])
  })
)
