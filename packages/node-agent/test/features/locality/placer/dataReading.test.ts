import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { EngineHealth } from "../../../../src/engines/EngineHealth.ts"
import { makeDataReading } from "../../../../src/features/locality/placer/dataReading.ts"
import { Health } from "../../../../src/Health.ts"

const readerWith = ({ state = "Serving", thorough }) =>
  Effect.provideContext(
    Effect.map(makeDataReading(Duration.seconds(25)), ({ recent }) => recent),
    Context.make(EngineHealth, {
      inspect: ({ isThorough }) => (isThorough ? thorough : Effect.succeed([]))
    } as never).pipe(
      Context.add(Membership, { self: "n1" } as never),
      Context.add(Health, { drainState: Effect.succeed({ _tag: state }) } as never)
    )
  )

it.effect("a drain hands all its groups over in time, although the comparison of the data hangs", () =>
  Effect.gen(function* () {
    const read = yield* readerWith({ state: "Draining", thorough: Effect.never })
    const drain = yield* Effect.forkChild(Effect.forEach(["g", "h", "i"], (group) => read(group)))
    yield* TestClock.adjust("5 seconds")
    assert.strictEqual(drain.pollUnsafe()?._tag, "Success")
  })
)

it.effect("the handovers of a minute share one comparison of the data", () =>
  Effect.gen(function* () {
    let readings = 0
    const read = yield* readerWith({ thorough: Effect.sync(() => (readings++, [])) })
    for (const group of ["g", "h", "i", "j"]) yield* Effect.andThen(read(group), TestClock.adjust("15 seconds"))
    assert.strictEqual(readings, 1)
  })
)

it.effect("a drain of many groups compares the data less often than a drain of few", () =>
  Effect.gen(function* () {
    const readingsFor = Effect.fnUntraced(function* (count: number) {
      let readings = 0
      const groups = Array.from({ length: count }, (_, index) => ({ kind: "group", name: `t${index}` }))
      const thorough = Effect.sync(() => (readings++, [{ name: "engine", reading: { groups, members: [] } }]))
      const read = yield* readerWith({ state: "Draining", thorough })
      for (const group of ["g", "h", "i", "j"]) yield* Effect.andThen(read(group), TestClock.adjust("15 seconds"))
      return readings
    })
    assert.deepStrictEqual([yield* readingsFor(3), yield* readingsFor(1000)], [4, 1])
  })
)
