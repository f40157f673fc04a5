import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { whileDrained } from "../../../../src/features/drain/cli/drain.ts"
import { describeDecision } from "../../../../src/features/drain/describeOverride.ts"

const report = (decided: boolean, draining: boolean) => ({ member: "n3", decided, draining, holds: [] })

describe("a wait for a drain", () => {
  it.effect("ends with who undrained the node", () =>
    Effect.gen(function* () {
      const record = [
        { node: "n3", by: "ann" },
        { node: "n30", by: "bob" }
      ].map((undrain) => ({ decision: describeDecision({ _tag: "undrain", ...undrain }) }))
      const steering = Effect.succeed({ drained: [], record })
      const read = whileDrained(report(true, true), Effect.succeed(report(false, true)), steering)
      const { code, detail } = yield* Effect.flip(read)
      assert.match(`${code} ${detail}`, /^6 the drain ended before n3 was empty: .*ann/)
    })
  )

  it.effect("goes on while only the node's copy lacks the drain, or the leader does not answer", () =>
    Effect.gen(function* () {
      const behind = report(false, false)
      for (const steering of [Effect.succeed({ drained: ["n3"] }), Effect.fail("no leader")])
        assert.strictEqual(yield* whileDrained(report(true, false), Effect.succeed(behind), steering), behind)
    })
  )

  it.effect("ends when an agent that drained by itself no longer does", () =>
    Effect.gen(function* () {
      const states = [false, true, false]
      const next = Effect.sync(() => report(false, states.shift()))
      const read = whileDrained(report(false, false), next, Effect.die("there are no decisions"))
      yield* Effect.andThen(read, read)
      assert.include((yield* Effect.flip(read)).detail, "undrained")
    })
  )
})
