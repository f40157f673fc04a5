import type { Election, Leadership } from "@coterie/election"
import { Overrides } from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Stream, SubscriptionRef } from "effect"
import { TestClock } from "effect/testing"

import { spreadLeaders, type Surroundings } from "../../../src/features/locality/spread/spreadLeaders.ts"

/** The agent beside r1, which leads group g. The elected agent n2 wants the group on r2. */
const startFollower = Effect.gen(function* () {
  const decisions = yield* Overrides
  const leadership = yield* SubscriptionRef.make<Pick<Leadership, "leader">>({ leader: "n2" })
  const plan = {
    wanted: { g: "r2" },
    isLate: false,
    version: (yield* decisions.decide({ _tag: "drain", node: "n1" })).version
  }
  let wanted: string | undefined
  yield* spreadLeaders({
    calls: { answer: () => Effect.void, call: () => Effect.sync(() => (plan.isLate ? null : plan)) },
    config: { locality: { maxDetour: Duration.millis(5) } },
    decisions,
    election: {
      self: "n1",
      leadership: SubscriptionRef.get(leadership),
      changes: SubscriptionRef.changes(leadership),
      whileLeader: () => Effect.never
    } as unknown as Election["Service"],
    locality: {
      decisions: Stream.never,
      latest: Effect.succeed(new Map([["g", { self: "r1" }]])),
      wantLeaders: (now: ReadonlyMap<string, string>) => Effect.sync(() => void (wanted = now.get("g")))
    }
  } as unknown as Surroundings)
  /** Waits, with the clock standing still, until the group is wanted there. */
  const isWantedOn = (replica: string) =>
    TestClock.withLive(Effect.repeat(Effect.sleep("1 milli"), { until: () => wanted === replica }))
  yield* isWantedOn("r2")
  return { decisions, isWantedOn, leadership, plan, wanted: () => wanted }
})

describe("a plan for leaders moves nothing more", () => {
  it.effect("after an undrain, until a plan knows of it", () =>
    Effect.gen(function* () {
      const { decisions, isWantedOn, plan, wanted } = yield* startFollower
      const { version } = yield* decisions.decide({ _tag: "undrain", node: "n1" })
      yield* isWantedOn("r1")
      yield* TestClock.adjust("1 minute")
      assert.strictEqual(wanted(), "r1")
      plan.version = version
      yield* TestClock.adjust("30 seconds")
      yield* isWantedOn("r2")
    }).pipe(Effect.provide(Overrides.layerMemory))
  )

  it.effect("after its author has lost its leadership", () =>
    Effect.gen(function* () {
      const { isWantedOn, leadership } = yield* startFollower
      yield* SubscriptionRef.set(leadership, { leader: undefined })
      yield* isWantedOn("r1")
    }).pipe(Effect.provide(Overrides.layerMemory))
  )
})

it.effect("a plan stays in force if only one request for it fails", () =>
  Effect.gen(function* () {
    const { plan, wanted } = yield* startFollower
    plan.isLate = true
    yield* TestClock.adjust("35 seconds")
    assert.strictEqual(wanted(), "r2")
    yield* TestClock.adjust("15 seconds")
    assert.strictEqual(wanted(), "r1")
  }).pipe(Effect.provide(Overrides.layerMemory))
)
