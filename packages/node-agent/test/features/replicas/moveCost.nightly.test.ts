/** What a move asks of the engine and of its target's host, on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three, until } from "./fleet.ts"

/** Drains n3 into n4, whose host takes 100 ms for a list. No poll falls due meanwhile. */
const costOfDrain = Effect.fnUntraced(function* (groups: number) {
  const { create, layout, replicas, run, says, start, state } = yield* makeFleet("learner", {
    interval: "10m",
    movesPerNode: 8
  })
  for (let index = 0; index < groups; index++) create(`t${index}`, three)
  state.damaged = []
  yield* start(...three)
  yield* says("status", /on 3 nodes; nothing is moving/)
  yield* run("drain n3")
  const context = yield* Effect.context()
  let lists = 0
  state.faults.n4 = {
    list: async () => {
      lists += 1
      const listed = structuredClone(replicas.filter(({ node }) => node === "n4"))
      await Effect.runPromiseWith(context)(Effect.sleep("100 millis"))
      return listed
    }
  }
  state.readings = 0
  yield* start("n4")
  yield* until(Effect.sync(layout), (all) => Object.values(all).every((nodes) => nodes === "n1 n2 n4"))
  return { lists, readings: state.readings }
})

it.effect("a move takes at most 13 readings of its group, and 7 lists of its target's replicas", () =>
  Effect.gen(function* () {
    const { lists, readings } = yield* costOfDrain(1)
    assert.isAtMost(readings, 13)
    assert.isAtMost(lists, 7)
  }).pipe(quickly)
)

it.effect("six moves that run side by side share their target's lists", () =>
  Effect.gen(function* () {
    assert.isAtMost((yield* costOfDrain(6)).lists, 30)
  }).pipe(quickly)
)
