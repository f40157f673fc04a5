import { Overrides } from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"

import { pinOf } from "../../../../src/features/drain/core/pins.ts"
import { makeWantedLeaders } from "../../../../src/features/locality/spread/wantedLeaders.ts"
import { startFleet } from "../../../cli/localityFleet.ts"

/** Agents that move leaders; `far` is 256 ms away from the others. */
const acting = {
  locality: { mode: "act" },
  options: { minRounds: 1 },
  world: {
    groups: { db: { leader: "n1", voters: ["far", "n1", "n2"] } },
    rtt: (from: string, to: string) => (from === "far" || to === "far" ? 256 : 20)
  }
} as const

describe("a handover by hand to a place that the agents don't prefer", () => {
  it.effect("says who takes over again and when, and so it comes", () =>
    Effect.gen(function* () {
      const { looks, run, world } = yield* startFleet(acting)
      yield* looks(3)
      const { out } = yield* run(["leader", "db", "--transfer", "far"], "n1")
      const again = /^(n1|n2) takes over again in 1m; --stay keeps far$/m.exec(out)?.[1]
      assert.isDefined(again, out)
      yield* looks(4)
      assert.deepInclude((yield* world.transfers).at(-1), { group: "db", from: "far", target: again })
    })
  )

  it.effect("--stay is refused where the agents take no orders from each other, and nothing moves", () =>
    Effect.gen(function* () {
      const { run, world } = yield* startFleet(acting)
      const { exit } = yield* run(["leader", "db", "--transfer", "far", "--stay"], "n1")
      assert.isTrue(Exit.isFailure(exit))
      assert.match(JSON.stringify(exit), /the leader cannot be pinned: /)
      assert.lengthOf(yield* world.transfers, 0)
    })
  )
})

describe("where leaders are wanted", () => {
  it.effect("is where operators keep them, else where a balancer puts them", () =>
    Effect.gen(function* () {
      const { agentAt, looks, world } = yield* startFleet(acting)
      yield* looks(3)
      const { locality } = agentAt("n1")
      const decisions = yield* Overrides
      const wanted = yield* makeWantedLeaders(locality, decisions)
      yield* decisions.decide({ _tag: "pin", ...pinOf("db"), node: "far" })
      yield* TestClock.adjust("1 second")
      yield* wanted.plan(new Map([["db", "n2"]]), "1 minute")
      yield* looks(3)
      assert.deepInclude((yield* world.transfers)[0], { group: "db", from: "n1", target: "far" })
    }).pipe(Effect.provide(Overrides.layerMemory))
  )

  it.effect("is also where a group with a long name is pinned, though the pin is older than the agent", () =>
    Effect.gen(function* () {
      const group = `orders-${"x".repeat(200)}-eu`
      const decisions = yield* Overrides
      yield* decisions.decide({ _tag: "pin", ...pinOf(group), node: "far" })
      const groups = { [group]: acting.world.groups.db }
      const { agentAt, looks, world } = yield* startFleet({ ...acting, world: { ...acting.world, groups } })
      const { locality } = agentAt("n1")
      yield* makeWantedLeaders(locality, decisions)
      yield* looks(6)
      assert.deepInclude((yield* world.transfers)[0], { group, from: "n1", target: "far" })
    }).pipe(Effect.provide(Overrides.layerMemory))
  )
})
