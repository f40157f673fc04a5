import { InMemoryGroups } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { type HeardReport, LeaderLocality } from "../src/index.ts"
import { agent, evaluate } from "./support/agent.ts"

type Locality = Required<LeaderLocality["Service"]>

const wanted = new Map([["db", "n1"]])

const reasons: Record<string, (locality: Locality) => Effect.Effect<void>> = {
  "another assigned leader": (locality) => locality.wantLeaders(new Map([["db", "n2"]]), 0),
  "a pin of the assigned leader": (locality) => locality.wantLeaders(wanted, 0, new Set(["db"])),
  "another detour": (locality) => locality.wantLeaders(wanted, 50),
  "new options": (locality) => locality.reconfigure({ interval: "2 hours" }),
  "cleared attempts": (locality) => locality.forgetAttempts("db")
}

type Moment = "between passes" | "probe" | "transfer"

/** Counts the evaluations in the 30 s after a pass that transfers the group. `reason` comes once, at that moment. */
const evaluationsAfter = (
  policy: "nearestPeer" | "staticPreference",
  moment: Moment,
  reason: (locality: Locality) => Effect.Effect<void>
) => {
  let pending: Effect.Effect<void> = Effect.void
  const at = (now: Moment) =>
    Effect.suspend(() => {
      if (now !== moment) return Effect.void
      const once = pending
      pending = Effect.void
      return once
    })
  const layer = agent({
    options: { policy, preference: ["n1"], interval: "1 hour", settle: 0, persistence: 0, persistenceRounds: 1 },
    engine: (groups) => ({
      probe: (group, id) => Effect.andThen(at("probe"), groups.probe(group, id)),
      transferLeadership: (...words) => Effect.andThen(at("transfer"), groups.transferLeadership(...words))
    }),
    probe: { measure: () => Effect.succeed(Duration.millis(256)) }
  })
  return Effect.gen(function* () {
    const locality = (yield* LeaderLocality) as Locality
    yield* locality.setStance("paused")
    yield* TestClock.adjust("10 seconds")
    yield* Effect.all([locality.setStance("normal"), locality.wantLeaders(wanted, 0)])
    pending = reason(locality)
    yield* evaluate
    const before = (yield* locality.recent).length
    yield* at("between passes")
    yield* TestClock.adjust("30 seconds")
    return (yield* locality.recent).length - before
  }).pipe(Effect.provide(Layer.fresh(layer)))
}

describe.each(["staticPreference", "nearestPeer"] as const)("with %s, a group", (policy) => {
  it.effect("is not evaluated soon after its transfer without a reason", () =>
    Effect.map(
      evaluationsAfter(policy, "transfer", () => Effect.void),
      (count) => assert.strictEqual(count, 0)
    )
  )

  it.effect.each(Object.entries(reasons))("is evaluated soon after %s, whenever that arrives", ([, reason]) =>
    Effect.gen(function* () {
      for (const moment of ["between passes", "probe", "transfer"] as const)
        assert.isAbove(yield* evaluationsAfter(policy, moment, reason), 0, moment)
    })
  )
})

it.effect("a reported transfer makes its group due, also when it replaces an attempt that is a day old", () => {
  let heard: ReadonlyArray<HeardReport> = []
  const report = (term: number, atMillis: number) => {
    const attempts = [{ group: "db", from: "far", to: "n1", term, voluntary: true, atMillis }]
    heard = [{ agent: "far", rows: new Map(), draining: new Set(), attempts, wanted: [] }]
  }
  const layer = agent({
    node: "n1",
    options: { policy: "staticPreference", preference: ["n1"], interval: "1 hour" },
    exchange: { publish: () => Effect.void, heard: Effect.sync(() => heard) },
    probe: { measure: () => Effect.succeed(Duration.millis(20)) }
  })
  return Effect.gen(function* () {
    const { latest } = yield* LeaderLocality
    yield* TestClock.adjust("2 seconds")
    report(1, 20_000 - 86_400_000)
    yield* TestClock.adjust("28 seconds")
    yield* (yield* InMemoryGroups).elect("db", "n1")
    report(2, 30_000)
    yield* TestClock.adjust("10 seconds")
    assert.strictEqual((yield* latest).get("db")?.leader, "n1")
  }).pipe(Effect.provide(layer))
})
