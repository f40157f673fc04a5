/** What a recovery leaves behind. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { quickly, until } from "./fleet.ts"
import { withAcme } from "./listedFleet.ts"

it.effect("old replicas keep no voter on a full disk, and one command discards them", () =>
  Effect.gen(function* () {
    const { has, layout, replicas, run, says, start, state } = yield* withAcme("learner")
    for (const one of replicas) Object.assign(one, { isRunning: one.node === "n1", sizeBytes: 1e12 })
    yield* says("group recover acme --from n1 --yes", /^0/)
    yield* says("group show acme", /3 of 3/)
    for (const one of replicas) one.sizeBytes ??= 1e6
    state.faults.n3 = { disk: async () => ({ totalBytes: 1e9, freeBytes: 1e7 }) }
    state.faults.n4 = { disk: async () => ({ totalBytes: 1e9, freeBytes: 1e9 }) }
    yield* says("status", /! .*disk on n3 is more than 95 % full/)
    yield* start("n4")
    yield* until(Effect.sync(layout), ({ acme }) => acme.startsWith("n1 n2 n4 ("))

    assert.include(yield* run("group discard acme"), "either a node, or --old")
    assert.match(yield* run("group discard acme --old --yes"), /^0/)
    yield* has(3)
    assert.match(yield* run("group discard acme --old --yes"), /^0: no responding node has an old replica/)
  }).pipe(quickly)
)
