import { ReplicaHost } from "@coterie/rebalancer"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"

import { defineFeature, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { replicas } from "../../../src/features/replicas/feature.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { quickly } from "./fleet.ts"

const host = defineFeature({ name: "host", layer: () => Layer.succeed(ReplicaHost, {}) })
const platform = makeAgent([drain, groups, host, replicas])
const problemOf = (agent: Pick<typeof platform, "configFrom">, config: object) =>
  Effect.map(Effect.flip(agent.configFrom({ cluster: "test", ...config })), String)

it.effect("an engine needs no url only where the feature finds the groups", () =>
  Effect.gen(function* () {
    yield* platform.configFrom({ cluster: "test", backend: { kind: "etcd" } })
    assert.match(yield* problemOf(makeAgent([drain, groups]), { backend: { kind: "etcd" } }), /needs url or groups/)
    assert.match(yield* problemOf(platform, {}), /backend.kind.*is required/)
  })
)

it.effect("mode act refuses an election without fencing tokens", () =>
  Effect.gen(function* () {
    const config = yield* platform.configFrom({
      cluster: "test",
      node: { stateFolder: yield* temporaryFolder },
      api: { ops: "127.0.0.1:0" },
      membership: { mode: "static" },
      election: { strategy: "none" },
      backend: { kind: "rqlite" },
      replicas: { mode: "act" }
    })
    const { message } = yield* Effect.flip(Layer.build(platform.layer(config)))
    assert.match(message, /replicas.mode.*election.strategy: voters or store/)
  }).pipe(quickly)
)
