import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { LeaseStore } from "../../src/index.ts"
import { makeFaultyLeaseStore } from "../../src/testing/index.ts"

it.effect("a faulty store tells an election all that the real store does about itself", () =>
  Effect.gen(function* () {
    const traits = { keepsReleased: true, mayLoseWrites: true, survivesRestarts: true }
    const { store } = makeFaultyLeaseStore({ ...(yield* LeaseStore), ...traits, waitMillis: () => Effect.succeed(7) })
    assert.deepInclude(store, traits)
    assert.strictEqual(yield* store.waitMillis("jobs", { ttlMillis: 1000 }), 7)
  }).pipe(Effect.provide(LeaseStore.layerMemory))
)
