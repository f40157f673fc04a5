import { assert, it } from "@effect/vitest"
import { Cause, Effect } from "effect"

import { assertLinearCost } from "../src/index.ts"

const copying = (size: number) =>
  Effect.sync(() => {
    let map = new Map<number, number>()
    for (let key = 0; key < size; key++) map = new Map(map).set(key, key)
  })

it.effect("work that copies a map at each change is found out", () =>
  Effect.gen(function* () {
    const cause = yield* Effect.flip(Effect.sandbox(assertLinearCost(150, copying)))
    assert.match(Cause.pretty(cause), /grows with their number: \d+ µs at 150, and \d+ µs at 2400/)
  })
)
