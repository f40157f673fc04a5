/** A platform keeps the three voters that elect its coordinator. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three } from "./fleet.ts"
import { emptyPlatform } from "./listedFleet.ts"

const platformOn = Effect.fnUntraced(function* (...running: Array<string>) {
  const fleet = yield* makeFleet("learner", {}, true, three)
  fleet.create("t1", ["n1", "n2", "n4"])
  yield* fleet.start(...running)
  yield* fleet.says("status", /1 group on \d nodes/)
  return fleet
})

it.effect("a voter is not decommissioned silently, and the command that the refusal names passes its vote on", () =>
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
    const { cutOff, run, says, start, stop } = yield* platformOn(...three, "n4")
    yield* Effect.forEach([...three, "n4"], stop)
    yield* start("n1", "n2", "n4")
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

it.effect("the messages lead from the loss of most voters to three voters again", () =>
  Effect.gen(function* () {
    const { powerOff, run, says, start } = yield* emptyPlatform("learner", three, {}, three)
    assert.match(yield* run("group create acme"), /^0: /)
    yield* start("n4", "n5")
    yield* says("status", /on 5 nodes/)
    yield* powerOff("n1", "n2")
    yield* says("status", /run coterie recover-quorum[^]*noCoordinator/, "n3")
    assert.notMatch(yield* run("status", "n3"), /coterie status says/)
    assert.match(yield* run("group recover acme", "n3"), /^3: .*coterie recover-quorum first/)

    assert.match(yield* run("recover-quorum --yes", "n3"), /^0: /)
    // The new coordinator is still starting.
    assert.match(yield* run("group recover acme --from n3 --yes", "n3"), /^0: /)
    yield* says("status", /coterie replace n[12] --with NEW --dead/, "n3")
  }).pipe(quickly)
)
