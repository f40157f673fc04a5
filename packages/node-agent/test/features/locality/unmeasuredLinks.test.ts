import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { startFleet } from "../../cli/localityFleet.ts"

const times = (text: string, field: string) => text.match(new RegExp(`(?<="${field}": ?)\\d+`, "g"))

describe("while only the far leader's links are measured", () => {
  it.effect("no report gives a time for a near voter", () =>
    Effect.gen(function* () {
      const { looks, run } = yield* startFleet({ nodes: ["far"], options: { minRounds: 1 } })
      yield* looks(3)
      const json = (...args: Array<string>) => Effect.map(run([...args, "--json"]), ({ out }) => out)
      assert.deepStrictEqual(times(yield* json("engine"), "writeMs"), ["256"])
      const why = yield* json("why", "group", "db")
      assert.deepStrictEqual(times(why, "(?:score|commit)Millis"), ["256", "256"])
    })
  )
})
