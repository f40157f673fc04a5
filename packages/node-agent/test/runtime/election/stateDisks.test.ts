import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three } from "../../features/replicas/fleet.ts"
import { breakDisk } from "./breakDisk.ts"

it.effect("the status and a failed decision name the voters that cannot write", () =>
  Effect.gen(function* () {
    const { run, says, start, stateFolder } = yield* makeFleet("learner", {}, true, three)
    yield* start(...three)
    yield* says("status", /on 3 nodes/)
    const repairs = [breakDisk(`${stateFolder}/test/n3`)]
    yield* says("status", /degraded[^]*agent n3 cannot write to its state directory/)
    assert.match(yield* run("pause"), /^0: /)

    repairs.push(breakDisk(`${stateFolder}/test/n1`))
    const errors = yield* Effect.forEach(three, (at) => run("resume", at), { concurrency: 3 })
    errors.push(yield* run("drain n2"))
    for (const error of errors) assert.match(error, /^3: .*may still take effect.*n1 cannot write/)

    for (const repair of repairs) repair()
    yield* says("drain --json", /^0: (?![^]*pausedUntil)/)
    yield* says("status", /status +ok/)
  }).pipe(quickly)
)
