import { InMemoryGroups, type InMemoryGroupsOptions } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"

import { type Fleet, startFleet } from "./support/fleet.ts"

const nodes = ["n1", "n2", "n3"]
const names = ["a", "b", "c", "d", "e", "f"]

/** As after a restart of `n3`: it leads nothing. Every place is as good as another. */
const uneven: InMemoryGroupsOptions = {
  groups: Object.fromEntries(
    names.map((name, index) => [name, { leader: index % 2 === 0 ? "n1" : "n2", voters: nodes }])
  ),
  rtt: () => "20 millis"
}

/** A balancer tells every agent, as it does not know who will lead. */
const want = (fleet: Fleet, wanted: Readonly<Record<string, string>>) =>
  Effect.forEach(nodes, (node) => fleet.at(node).wantLeaders(new Map(Object.entries(wanted)), "5 millis"))

describe("LeaderLocality: leaders that a balancer spreads", () => {
  it.effect("go where they are wanted within two minutes, each once, and stay there", () =>
    Effect.gen(function* () {
      const fleet = yield* startFleet(nodes)
      yield* TestClock.adjust("5 minutes")
      const world = yield* InMemoryGroups
      assert.deepStrictEqual(yield* world.transfers, [], "nothing is gained by moving")
      yield* want(fleet, { a: "n3", b: "n3", c: "n1" })
      yield* TestClock.adjust("2 minutes")
      const moves = (yield* world.transfers).map(({ from, group, target }) => `${group} ${from} ${target}`)
      assert.sameMembers(moves, ["a n1 n3", "b n2 n3"])
      assert.match((yield* fleet.at("n3").explain("a")).summary, /^stays at n3: the leader is assigned to that node$/)
      yield* want(fleet, {})
      yield* TestClock.adjust("2 hours")
      assert.lengthOf(yield* world.transfers, 2, "nor by moving back")
    }).pipe(Effect.scoped, Effect.provide(InMemoryGroups.layer(uneven)))
  )

  it.effect.each(["quorumLatency", "staticPreference", "nearestPeer"] as const)(
    "stay where an operator keeps them, whatever a write costs, and return when they are kept no more: %s",
    (policy) =>
      Effect.gen(function* () {
        const fleet = yield* startFleet(nodes, {
          policy,
          ...(policy === "staticPreference" ? { preference: ["n1"] } : {})
        })
        const kept = new Map([["a", "n3"]])
        const keep = (wanted: ReadonlyMap<string, string>) =>
          Effect.forEach(nodes, (node) => fleet.at(node).wantLeaders(wanted, 0, new Set(wanted.keys())))
        yield* keep(kept)
        yield* TestClock.adjust("30 minutes")
        const world = yield* InMemoryGroups
        assert.deepStrictEqual(
          (yield* world.transfers).map(({ from, target }) => `${from} ${target}`),
          ["n1 n3"]
        )
        yield* keep(new Map())
        yield* TestClock.adjust("30 minutes")
        assert.notStrictEqual((yield* world.transfers).at(-1)?.target, "n3")
      }).pipe(
        Effect.scoped,
        Effect.provide(
          InMemoryGroups.layer({
            groups: { a: { leader: "n1", voters: nodes } },
            rtt: (from, to) => (from === "n3" || to === "n3" ? "200 millis" : "5 millis")
          })
        )
      )
  )
})
