import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { inspectInBatches } from "../../../../src/features/replicas/state/inspectInBatches.ts"

const names = Array.from({ length: 20 }, (_, index) => `t${10 + index}`)

/** Inspects twice at the same time. Each call of the driver takes 2 s, and one that selects `gone` fails. */
const inspectTwice = Effect.fnUntraced(function* (gone?: string) {
  let [running, most] = [0, 0]
  const inspect = Effect.fnUntraced(function* ({ groups }: { groups?: Array<string> }) {
    if (groups?.includes(gone) === true) return yield* Effect.fail({ kind: "UnknownGroup", detail: gone })
    const chosen = groups ?? names.filter((name) => name !== gone)
    running += chosen.length
    most = Math.max(most, running)
    yield* Effect.sleep("2 seconds")
    running -= chosen.length
    return {
      members: [],
      findings: [],
      unchecked: [],
      groups: chosen.map((name) => ({ name, kind: "group", copies: [] }))
    }
  })
  const read = inspectInBatches(() => ({ inspect, groups: { list: Effect.succeed(names) } }))(
    () => Duration.zero
  )
  const both = yield* Effect.forkChild(Effect.all([read, read], { concurrency: 2 }))
  yield* TestClock.adjust("1 minute")
  const [{ groups }] = yield* Fiber.join(both)
  return { most, read: groups.map(({ name }) => name) }
})

it.effect("inspects at most eight groups at a time, although all together outlast one timeout", () =>
  Effect.map(inspectTwice(), (found) => assert.deepStrictEqual(found, { most: 8, read: names }))
)

it.effect("reads the other groups when one leaves the node meanwhile", () =>
  Effect.map(inspectTwice("t29"), ({ read }) => assert.deepStrictEqual(read, names.slice(0, -1)))
)
