import { monotonicMillis } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"

import { CliFailure } from "../../../../src/cli/exit.ts"
import { makeTableCache } from "../../../../src/features/sql/session/tableCache.ts"
import { type Asking, defineTable } from "../../../../src/tables/Table.ts"

/** The table below needs neither flags nor a client. */
const unused = Context.makeUnsafe<Asking>(new Map())

/** A table whose one row says when the agent was asked. */
const setUp = (more: object = {}) => {
  const agent = { answers: true }
  const table = defineTable({
    name: "times",
    comment: "",
    fields: { at: Schema.Int },
    columns: { at: "" },
    read: Effect.flatMap(monotonicMillis, (at) =>
      agent.answers ? Effect.succeed({ rows: [{ at }] }) : new CliFailure({ code: 3, detail: "no agent" })
    ),
    ...more
  })
  const cache = makeTableCache()
  const read = (stalenessMillis: number) =>
    Effect.flatMap(monotonicMillis, (beganMillis) => cache.read(table, { beganMillis, stalenessMillis })).pipe(
      Effect.provideContext(unused)
    )
  return {
    agent,
    cache,
    read,
    askedAt: (millis: number) => Effect.map(read(millis), ({ file }) => Number(JSON.parse(file.toString())))
  }
}

describe("the console's rows", () => {
  it.effect("are used within the bound, and not beyond it or after a commit", () =>
    Effect.gen(function* () {
      const { askedAt, cache } = setUp()
      assert.strictEqual(yield* askedAt(2000), 0)
      yield* TestClock.adjust(1999)
      assert.strictEqual(yield* askedAt(2000), 0)
      yield* TestClock.adjust(2)
      assert.strictEqual(yield* askedAt(2000), 2001)
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* askedAt(0), 2002)
      yield* TestClock.adjust(1)
      yield* cache.forget
      assert.strictEqual(yield* askedAt(Infinity), 2003)
    })
  )

  it.effect("are asked for only when the agent's own cache is fresh enough", () =>
    Effect.gen(function* () {
      const reads = yield* Effect.forkChild(
        Effect.forEach([0, 1000, 3000], (millis) => setUp({ cachedMillis: 3000 }).askedAt(millis), {
          concurrency: 3
        })
      )
      yield* TestClock.adjust(5000)
      assert.deepStrictEqual(yield* Fiber.join(reads), [3000, 2000, 0])
    })
  )

  it.effect("outlast the agent only at the level eventual, with a warning", () =>
    Effect.gen(function* () {
      const { agent, read } = setUp()
      yield* read(0)
      agent.answers = false
      yield* TestClock.adjust(20_000)
      assert.deepStrictEqual((yield* read(Infinity)).warnings, ["the rows are 20s old: no agent"])
      assert.strictEqual((yield* Effect.flip(read(5000))).detail, "no agent")
    })
  )

  it.effect("from an agent's local copy satisfy no bound", () =>
    Effect.gen(function* () {
      const { askedAt } = setUp({ readLocal: Effect.succeed({ rows: [{ at: -1 }] }) })
      assert.deepStrictEqual([yield* askedAt(Infinity), yield* askedAt(60_000)], [-1, 0])
    })
  )
})
