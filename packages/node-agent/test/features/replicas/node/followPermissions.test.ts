import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { CurrentConfig } from "../../../../src/config/CurrentConfig.ts"
import { Engines } from "../../../../src/engines/Engines.ts"
import { followPermissions } from "../../../../src/features/replicas/node/followPermissions.ts"

it.effect(
  "checks an idle group's permissions at every fourth poll, since one check may miss a denial",
  () =>
    Effect.gen(function* () {
      const state = { reads: 0, missingPermission: undefined, check: Effect.void }
      const read = () => Effect.sync(() => ({ reading: Object.assign(state, { reads: state.reads + 1 }) }))
      const engine = { kind: "etcd", members: Effect.succeed({ read }) }
      const reported = yield* followPermissions(
        { engine },
        {
          observed: () => [{ group: "acme", name: "a", isRunning: true, spec: {}, view: { leader: "a" } }],
          afterEachPoll: (check) => Effect.succeed(Object.assign(state, { check }))
        }
      )
      const eightPolls = Effect.repeat(state.check, { times: 7 })
      yield* eightPolls
      assert.strictEqual(state.reads, 2)
      state.missingPermission = "root"
      yield* eightPolls
      assert.deepStrictEqual(reported(), { denied: [{ group: "acme", remedy: "grant it" }] })
    }).pipe(
      Effect.provideService(Engines, { etcd: { hosting: { grantAdvice: () => "grant it" } } }),
      Effect.provideService(CurrentConfig, { backend: { kind: "etcd" }, backends: [] })
    ) as Effect.Effect<void>
)
