/** What the agents say after a replica has stopped responding, and before its node's next poll. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three } from "./fleet.ts"
import { urls } from "./listedFleet.ts"

it.effect("a replica that hangs does not take its node's other replicas off the endpoints", () =>
  Effect.gen(function* () {
    const { create, replicas, run, says, start, state } = yield* makeFleet("learner")
    state.damaged = []
    for (const group of ["t1", "t2"]) create(group, three)
    yield* start(...three)
    yield* says("status", /2 groups on 3 nodes; nothing is moving/)
    const hung = replicas.find(({ group, node }) => group === "t1" && node === "n3")
    Object.assign(hung, { hangs: true, timesOut: true })
    yield* Effect.forkChild(run("status"))
    for (let poll = 0; poll < 10; poll++) {
      assert.lengthOf(urls(yield* run("group endpoints t2")), 3)
      yield* Effect.sleep("300 millis")
    }
  }).pipe(quickly)
)

it.effect("the first status that shows an unreachable replica says that it was stopped for its limit", () =>
  Effect.gen(function* () {
    const { create, replicas, says, start, state } = yield* makeFleet("learner", { interval: "10s" })
    state.damaged = []
    create("t1", three)
    yield* start(...three)
    yield* says("status", /1 group on 3 nodes; nothing is moving/)
    Object.assign(replicas[2], { isRunning: false, timesOut: true, isOverLimit: true, tenancy: { maxBytes: 2 ** 24 } })
    state.findings.t1 = { code: "member.silent", level: "problem", summary: "n3 is silent", members: ["n3"] }
    // A status may reuse the reading of the last second.
    assert.include(yield* says("status", /member\.silent/), "--max-size SIZE")
  }).pipe(quickly)
)
