/** A platform keeps the three voters that elect its coordinator. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three } from "./fleet.ts"

const platformOn = Effect.fnUntraced(function* (...running: Array<string>) {
  const fleet = yield* makeFleet("learner", {}, true, three)
  fleet.create("t1", ["n1", "n2", "n4"])
  yield* fleet.start(...running)
  yield* fleet.says("status", /1 group on \d nodes/)
  return fleet
})

it.effect(
  "a voter is not decommissioned silently, and the command that the refusal names passes its vote on",
  () =>
    Effect.gen(function* () {
      const { cutOff, run, says, start, stop } = yield* platformOn(...three, "n4")
      yield* says("decommission n3 --allow-fewer --dry-run", /^0: /)
      assert.match(
        yield* run("decommission n3"),
        /^5: [^]*only 2 voters.*coterie replace n3 --with n4, or add --allow-fewer/
      )
      assert.match(yield* run("replace n3 --with n2"), /^5: [^]*only 2 voters/)
      assert.match(yield* run("replace n3 --with n4"), /^0: [^]*n4 has replaced n3$/)

      yield* stop("n4")
      yield* start("n4")
      yield* Effect.sleep("20 seconds")
      yield* stop("n3")
      cutOff("n1")
      yield* says("replicas", /n1 +dead/)
    }).pipe(quickly)
)

it.effect("replace takes the vote of a dead voter that only the list of agents knows", () =>
  Effect.gen(function* () {
    const { cutOff, run, says } = yield* platformOn("n1", "n2", "n4")
    yield* says("status", /coterie replace n3 --with NEW --dead/)
    assert.match(yield* run("replace n3 --with n4"), /^5: [^]*add --dead/)
    assert.match(yield* run("decommission n3 --dead"), /^5: [^]*coterie replace n3 --with n4 --dead/)
    assert.match(yield* run("replace n3 --with n9 --dead --dry-run"), /^0: [^]*start an agent beside n9/)
    assert.match(yield* run("replace n3 --with n4 --dead"), /^0: [^]*n4 has replaced n3$/)
    yield* says("status", /^(?![^]*deadAgentVoter)[^]*1 group on/)

    cutOff("n1")
    yield* says("replicas", /n1 +dead/)
  }).pipe(quickly)
)
