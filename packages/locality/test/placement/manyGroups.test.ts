// @effect-diagnostics effectFnImplicitAny:off
import { ConsensusGroups, InMemoryGroups } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, References } from "effect"
import { TestClock } from "effect/testing"

import { EngineProbe, LeaderLocality } from "../../src/index.ts"

const names = (count) => Array.from({ length: count }, (_, index) => `g${index}`)

/** An agent beside `a`, which leads all groups. `wrap` may change its driver. */
const beside = (count, options, wrap = (driver) => driver) =>
  Effect.provide(
    LeaderLocality.layer({ mode: "act", policy: "staticPreference", ...options }).pipe(
      Layer.provide(EngineProbe.layer),
      Layer.provide(Layer.effect(ConsensusGroups, ConsensusGroups.useSync(wrap))),
      Layer.provide(InMemoryGroups.layerNode("a")),
      Layer.provideMerge(
        InMemoryGroups.layer({
          rtt: () => 0,
          groups: Object.fromEntries(names(count).map((name) => [name, { leader: "a", voters: ["a", "b", "c"] }]))
        })
      ),
      Layer.provide(Layer.succeed(References.MinimumLogLevel, "None"))
    )
  )

const transfersAfter = (time) =>
  Effect.andThen(
    TestClock.adjust(time),
    InMemoryGroups.use((world) => Effect.map(world.transfers, ({ length }) => length))
  )

it.effect("of 100 groups, 50 move in a minute, and the others keep their persistence", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* transfersAfter("100 seconds"), 50)
    assert.strictEqual(yield* transfersAfter("50 seconds"), 100)
  }).pipe(beside(100, { preference: ["b"] }))
)

it.effect("a pass reads no single group of a driver that reports all of them at once", () => {
  let reads = 0
  const wrap = (driver) => ({
    ...driver,
    status: (group) => Effect.suspend(() => (reads++, driver.status(group))),
    statuses: Effect.map(
      Effect.forEach(names(20), (group) => driver.status(group)),
      (all) => new Map(all.map((status) => [status.group, status.group === "g7" ? undefined : status]))
    )
  })
  return Effect.gen(function* () {
    yield* TestClock.adjust("3 seconds")
    assert.strictEqual((yield* (yield* LeaderLocality).latest).size, 20)
    assert.strictEqual(reads, 1)
  }).pipe(beside(20, { preference: ["a"] }, wrap))
})

/** With one probe in a round, a pass needs no time. */
const eager = { preference: ["b"], probesPerRound: 1, settle: 0, persistence: 0, persistenceRounds: 1 }

const transfersInPass = Effect.fnUntraced(function* (stance) {
  const locality = yield* LeaderLocality
  yield* locality.setStance(stance)
  yield* locality.evaluateNow
  return (yield* (yield* InMemoryGroups).transfers).length
})

const concurrencyCases = [
  ["a drain of 100 groups moves one at a time", 100, "draining", {}, 1],
  ["a drain of 300 groups moves three at a time", 300, "draining", {}, 3],
  ["a drain keeps to groupConcurrency", 300, "draining", { groupConcurrency: 2 }, 2],
  ["without a drain, 300 groups move one at a time", 300, "normal", {}, 1]
] as const

for (const [name, count, stance, options, expected] of concurrencyCases)
  it.effect(name, () => {
    let running = 0
    let most = 0
    const wrap = (driver) => ({
      ...driver,
      transferLeadership: Effect.fnUntraced(function* (...wanted) {
        most = Math.max(most, ++running)
        yield* Effect.replicateEffect(Effect.yieldNow, 50)
        running--
        return yield* driver.transferLeadership(...wanted)
      })
    })
    return Effect.gen(function* () {
      assert.isAbove(yield* transfersInPass(stance), 10)
      assert.strictEqual(most, expected)
    }).pipe(beside(count, { ...eager, ...options }, wrap))
  })

it.effect("the concurrent transfers of a drain share an inspection", () => {
  let inspections = 0
  const groups = names(300).map((name) => ({ name, copies: [] }))
  const inspect = () =>
    Effect.gen(function* () {
      inspections++
      yield* Effect.replicateEffect(Effect.yieldNow, 50)
      yield* TestClock.adjust("1 second")
      return { members: [], groups, findings: [], unchecked: [] }
    })
  return Effect.gen(function* () {
    assert.strictEqual(yield* transfersInPass("draining"), 300)
    assert.strictEqual(inspections, 1)
  }).pipe(beside(300, eager, (driver) => ({ ...driver, inspect })))
})
