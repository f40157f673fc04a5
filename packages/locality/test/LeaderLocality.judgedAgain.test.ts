import { ConsensusError, InMemoryGroups, NotEligible } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer } from "effect"

import { type HeardReport, LeaderLocality } from "../src/index.ts"
import { placeOf } from "../src/placement/core/engineReading.ts"
import { agent, evaluate, evaluateOne, reasonOf } from "./support/agent.ts"

interface Stage {
  readonly locality: LeaderLocality["Service"]
  readonly world: InMemoryGroups["Service"]
  readonly heard: Array<HeardReport>
  readonly draining: Set<string>
}

const voters = ["far", "n1", "n2"]

/** One pass over two groups that are both to leave `far`; `meanwhile` happens while the second target is probed. */
const passWith = (stance: "normal" | "draining", meanwhile: (stage: Stage) => Effect.Effect<void>) => {
  const heard: Array<HeardReport> = []
  const draining = new Set<string>()
  let interfere: Effect.Effect<void> = Effect.void
  const layer = agent({
    world: { groups: { a: { leader: "far", voters }, b: { leader: "far", voters } } },
    options: {
      policy: "staticPreference",
      preference: ["n1"],
      settle: Duration.zero,
      persistence: Duration.zero,
      persistenceRounds: 1
    },
    probe: { measure: () => Effect.succeed(Duration.millis(20)) },
    exchange: { publish: () => Effect.void, heard: Effect.sync(() => [...heard]) },
    inputs: { draining: Effect.sync(() => new Set(draining)) },
    engine: (groups) => ({
      probe: (group, id) => Effect.tap(groups.probe(group, id), () => (group === "b" ? interfere : Effect.void))
    })
  })
  return Effect.gen(function* () {
    const locality = yield* LeaderLocality
    const world = yield* InMemoryGroups
    interfere = Effect.suspend(() => meanwhile({ locality, world, heard, draining }))
    yield* locality.setStance(stance)
    const [, second] = yield* evaluate
    const moved = (yield* world.transfers).map(({ group }) => group)
    return { moved, reason: second && reasonOf(second)?._tag }
  }).pipe(Effect.provide(Layer.fresh(layer)))
}

describe("a transfer that waits for its turn", () => {
  it.effect("starts when nothing has changed", () =>
    Effect.gen(function* () {
      for (const stance of ["normal", "draining"] as const)
        assert.deepStrictEqual((yield* passWith(stance, () => Effect.void)).moved, ["a", "b"], stance)
    })
  )

  const changes: Record<string, readonly [...Parameters<typeof passWith>, string]> = {
    "a pause": ["normal", ({ locality }) => locality.setStance("paused"), "paused"],
    "an undrain in a pause": ["draining", ({ locality }) => locality.setStance("paused"), "paused"],
    "a pin": [
      "normal",
      ({ locality }) => locality.wantLeaders(new Map([["b", "far"]]), 0, new Set(["b"])),
      "preferred"
    ],
    "the death of another voter": ["normal", ({ world }) => world.kill("n2"), "noSpare"],
    "a drain of its target": [
      "draining",
      ({ heard, world }) =>
        Effect.map(Effect.orDie(world.at("far").status("b")), ({ voters: all }) => {
          const draining = new Set(all.filter(({ id }) => id === "n1").map(placeOf))
          heard.push({ agent: "n1", rows: new Map(), draining, attempts: [], wanted: [] })
        }),
      "settling"
    ],
    "a drain of its target that only the application knows of": [
      "draining",
      ({ draining }) => Effect.sync(() => draining.add("n1")),
      "settling"
    ],
    "a lost leadership": ["normal", ({ world }) => world.elect("b", "n2"), "notLeader"]
  }
  for (const [name, [stance, meanwhile, reason]] of Object.entries(changes))
    it.effect(`does not start after ${name}`, () =>
      Effect.map(passWith(stance, meanwhile), (ended) => assert.deepStrictEqual(ended, { moved: ["a"], reason }))
    )
})

it.effect("a transfer that the application holds back uses none of the group's attempts", () => {
  let isHeld = true
  const checkTransfer = (group, target) => {
    const reason = new NotEligible({ target, detail: "the drains are not known" })
    return isHeld ? Effect.fail(new ConsensusError({ group, operation: "transfer", reason })) : Effect.void
  }
  const layer = agent({
    options: {
      policy: "staticPreference",
      preference: ["n1"],
      settle: 0,
      persistence: 0,
      persistenceRounds: 1
    },
    inputs: { checkTransfer }
  })
  return Effect.gen(function* () {
    const world = yield* InMemoryGroups
    for (let pass = 0; pass < 4; pass++)
      assert.include(JSON.stringify(reasonOf(yield* evaluateOne)), "the drains are not known")
    assert.isEmpty(yield* world.transfers)
    isHeld = false
    yield* evaluate
    assert.lengthOf(yield* world.transfers, 1)
  }).pipe(Effect.provide(layer))
})
