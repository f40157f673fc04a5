/** Leaders of many groups, after a node came back that leads nothing. */
import type { InMemoryGroupsOptions } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"

import { startFleet } from "../../../cli/localityFleet.ts"

const nodes = ["n1", "n2", "n3"]
const names = Array.from({ length: 9 }, (_, index) => `g${index}`)

const world: InMemoryGroupsOptions = {
  groups: Object.fromEntries(
    names.map((name, index) => [name, { leader: index % 2 === 0 ? "n1" : "n2", voters: nodes }])
  ),
  rtt: () => 20
}

const election = { strategy: "voters", lease: "1m", cooldown: "0s" } as const

const leadersOf = (fleet: Effect.Success<ReturnType<typeof startFleet>>) =>
  Effect.map(
    Effect.forEach(names, (name) => fleet.world.leadership(name)),
    (all) => nodes.map((node) => all.filter(({ leader }) => leader === node).length)
  )

describe("leaders of many groups", () => {
  it.effect("are even again within some minutes, with the fewest handovers, and then stay", () =>
    Effect.gen(function* () {
      const fleet = yield* startFleet({ nodes, world, election, locality: { mode: "act", maxDetour: "5ms" } })
      yield* TestClock.adjust("5 minutes")
      assert.deepStrictEqual(yield* leadersOf(fleet), [3, 3, 3])
      assert.lengthOf(yield* fleet.world.transfers, 3)
      yield* TestClock.adjust("1 hour")
      assert.lengthOf(yield* fleet.world.transfers, 3)
    })
  )

  it.effect("are only advised by default", () =>
    Effect.gen(function* () {
      const fleet = yield* startFleet({ nodes, world, election, locality: { maxDetour: "5ms" } })
      yield* TestClock.adjust("5 minutes")
      assert.deepStrictEqual(yield* leadersOf(fleet), [5, 4, 0])
      const answers = yield* Effect.forEach(names, (name) =>
        Effect.map(fleet.run(["why", "group", name], "n1"), ({ out }) => out)
      )
      assert.isAbove(answers.filter((out) => /at n3; blocked: the mode is advise/.test(out)).length, 0)
    })
  )

  it.effect("stay where they are fastest unless a detour is allowed", () =>
    Effect.gen(function* () {
      const fleet = yield* startFleet({ nodes, world, election, locality: { mode: "act" } })
      yield* TestClock.adjust("10 minutes")
      assert.lengthOf(yield* fleet.world.transfers, 0)
    })
  )
})
