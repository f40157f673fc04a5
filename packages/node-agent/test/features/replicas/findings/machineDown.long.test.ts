import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { quickly, three } from "../fleet.ts"
import { emptyPlatform, withAcme } from "../listedFleet.ts"

it.effect("the status names a dead machine once, with what its repair is waiting for", () =>
  Effect.gen(function* () {
    const { powerOff, request, run, says, start } = yield* emptyPlatform("learner", three, {}, three)
    for (const group of ["acme", "beta"]) assert.match(yield* run(`group create ${group}`), /^0: /)
    yield* powerOff("n3")
    const said = yield* says("status", /needs a spare machine.*coterie replace n3 --with NEW --dead/)
    assert.deepStrictEqual(said.match(/^! .*/gm), [
      "! machine n3 is down, which affects groups acme and beta [replicas.machineDown]"
    ])
    const codes = (yield* request("/v1/status")).findings.map(({ code }) => code)
    assert.includeMembers(codes, ["replicas.tooFew", "replicas.deadAgentVoter"])
    assert.match(yield* run("status --verbose"), /machineDown[^]*tooFew/)

    yield* start("n4")
    yield* says("status", /the repair begins in \d/)
    yield* run("pause")
    yield* says("status", /the repair waits for coterie resume/)
  }).pipe(quickly)
)

it.effect("a machine whose replicas respond is not called down", () =>
  Effect.gen(function* () {
    const { run, says, stop } = yield* emptyPlatform("learner", three, {}, three)
    yield* run("group create acme")
    yield* stop("n3")
    assert.notInclude(yield* says("status", /deadAgentVoter/), "machineDown")
  }).pipe(quickly)
)

it.effect("the status begins with a failed disk, and names it once", () =>
  Effect.gen(function* () {
    const { replicas, says, state } = yield* withAcme("learner")
    const problem = "the data is missing"
    Object.assign(
      replicas.find(({ node }) => node === "n3"),
      { isRunning: false, isBroken: true, problem }
    )
    state.faults.n3 = { disk: () => Promise.reject(new Error(problem)) }
    const said = yield* says("status", /^[^!]*! n3 gets no replicas for now: the data is missing/)
    assert.lengthOf(said.split(problem), 2)
  }).pipe(quickly)
)
