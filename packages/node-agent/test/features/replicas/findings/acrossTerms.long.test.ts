import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { quickly, three, until } from "../fleet.ts"
import { emptyPlatform } from "../listedFleet.ts"

it.effect("a dead machine's problems are resolved when it returns, and not when the coordinator changes", () =>
  Effect.gen(function* () {
    const fleet = yield* emptyPlatform("learner", three, {}, three)
    const { powerOff, powerOn, request, run, says } = fleet
    yield* run("group create acme")
    yield* powerOff("n3")
    yield* says("status", /needs a spare machine/)
    yield* Effect.sleep("30 seconds")
    const [, leader] = /"leader":"(n\d)"/.exec(JSON.stringify(yield* request("/v1/status")))
    const events = Effect.map(request("/v1/events/recent?limit=1000", { at: leader }), JSON.stringify)
    assert.include(yield* events, "fewer working voters")

    const successor = leader === "n1" ? "n2" : "n1"
    assert.strictEqual((yield* request("/v1/leader/transfer", { body: { to: successor } })).status, 202)
    yield* Effect.sleep("100 seconds")
    assert.notMatch(yield* events, /over: [^"]*(fewer working voters|agent n3 is down)/)

    yield* powerOn("n3")
    yield* until(events, (said) => /over: [^"]*fewer working voters/.test(said))
  }).pipe(quickly)
)
