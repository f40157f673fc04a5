import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { inspectInTurn } from "../../../../src/features/replicas/state/inspectInTurn.ts"

const names = Array.from({ length: 20 }, (_, index) => `t${10 + index}`)

/**
 * Inspects twice at the same time. Each call of the driver takes `millis`, and fails if it selects `gone` or only
 * groups that are `down`.
 */
const inspectTwice = Effect.fnUntraced(function* ({ down = [], gone, millis = 100 } = {}) {
  let running = 0
  let most = 0
  let listed = names
  const inspect = Effect.fnUntraced(function* ({ groups }: { groups?: Array<string> }) {
    if (groups?.includes(gone) === true) {
      listed = names.filter((name) => name !== gone)
      return yield* Effect.fail({ kind: "UnknownGroup", detail: gone })
    }
    const chosen = groups ?? listed
    const up = chosen.filter((name) => down.indexOf(name) < 0)
    if (up.length === 0) return yield* Effect.fail({ kind: "TimedOut", detail: "no response" })
    running += chosen.length
    most = Math.max(most, running)
    yield* Effect.sleep(millis)
    running -= chosen.length
    return {
      members: [],
      findings: chosen.map((name) => ({ subject: `group ${name}` })),
      unchecked: [],
      groups: up.map((name) => ({ name, kind: "group", copies: [] }))
    }
  })
  const read = inspectInTurn(() => ({ inspect, groups: { list: Effect.sync(() => listed) } }))(() => Duration.zero)
  const both = yield* Effect.forkChild(Effect.all([read, read], { concurrency: 2 }))
  yield* TestClock.adjust("1 minute")
  const [{ findings, groups }] = yield* Fiber.join(both)
  return { most, findings: findings.length, read: groups.map(({ name }) => name) }
})

it.effect("inspects one group at a time", () =>
  Effect.map(inspectTwice(), (found) => assert.deepStrictEqual(found, { most: 1, findings: 20, read: names }))
)

it.effect("reads the other groups when one leaves the node meanwhile", () =>
  Effect.map(inspectTwice({ gone: "t29" }), (found) =>
    assert.deepStrictEqual(found, { most: 1, findings: 19, read: names.slice(0, -1) })
  )
)

it.effect("reports on each group once when some do not respond", () =>
  Effect.map(inspectTwice({ down: names.slice(0, 8) }), (found) =>
    assert.deepStrictEqual(found, { most: 2, findings: 20, read: names.slice(8) })
  )
)

it.effect("goes on while groups wait for a member, although all together outlast one timeout", () =>
  Effect.map(inspectTwice({ millis: 1900 }), (found) =>
    assert.deepStrictEqual(found, { most: 5, findings: 20, read: names })
  )
)

it.effect("fails when no group responds", () =>
  Effect.map(Effect.flip(inspectTwice({ down: names })), ({ kind }) => assert.strictEqual(kind, "TimedOut"))
)
