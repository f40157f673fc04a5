import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { decide, type Decided, nothingDecided } from "../../src/overrides/core/decided.ts"
import { readOverrides, readIntent, writeOverrides, writeIntent } from "../../src/overrides/overridesText.ts"

const pinOf = (shard: number) => ({ _tag: "pin", space: "rooms", shard, node: "n1" }) as const

describe("the text of what is decided", () => {
  it.effect("is read where a later release wrote decisions that this one does not know", () =>
    Effect.gen(function* () {
      const drain = { _tag: "drain", node: "n1" } as const
      const known = decide(nothingDecided, drain, 1)
      const later = {
        ...known,
        record: [{ atMillis: 0, decision: { _tag: "hibernate" } }, ...known.record],
        asleep: ["n2"]
      }
      assert.deepStrictEqual(yield* readOverrides(JSON.stringify(later)), known)
      const next = yield* writeOverrides(JSON.stringify(later), decide(known, { _tag: "resume" }, 2))
      assert.include(next, `"asleep":["n2"]`)
    })
  )

  it.effect("has room to take back a decision when it has none for another", () =>
    Effect.gen(function* () {
      let shard = 700
      const pins = Array.from({ length: shard }, (_, each) => ({ space: "rooms", shard: each, node: "n1" }))
      let text = ""
      let decided: Decided = { ...nothingDecided, pins }
      for (;;) {
        const next = decide(decided, { ...pinOf(shard), reason: "r".repeat(200) }, 1)
        const written = yield* Effect.result(writeOverrides(text, next))
        if (written._tag === "Failure") {
          assert.include(written.failure.message, "remove some drains or pins first")
          break
        }
        text = written.success
        decided = next
        shard += 1
      }
      assert.isAbove(shard, pins.length)
      const unpin = { _tag: "unpin", space: "rooms", shard: 0, reason: "r".repeat(200) } as const
      const after = yield* readOverrides(yield* writeOverrides(text, decide(decided, unpin, 2)))
      assert.strictEqual(after.pins.length, shard - 1)
    })
  )
})

describe("the intent of an operation", () => {
  it.effect("outlasts other decisions without being one of them, until it is taken away", () =>
    Effect.gen(function* () {
      const drained = decide(nothingDecided, { _tag: "drain", node: "n1" }, 1)
      const text = yield* writeOverrides(yield* writeIntent("", "move", () => ["n1"]), drained)
      assert.deepStrictEqual([yield* readIntent(text, "move"), yield* readOverrides(text)], [["n1"], drained])
      assert.notInclude(yield* writeIntent(text, "move", () => null), "move")
    })
  )

  it.effect("is refused when the note has no room for it", () =>
    Effect.gen(function* () {
      const refusal = yield* Effect.flip(writeIntent("", "move", () => "x".repeat(40_000)))
      assert.strictEqual(refusal._tag, "DecisionRefused")
    })
  )
})
