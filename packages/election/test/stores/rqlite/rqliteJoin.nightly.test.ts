import { httpAnswer, requireEngine, startRqliteCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { LeaseStore } from "../../../src/index.ts"
import { layerRqlite } from "../../../src/stores/rqlite/rqlite.ts"
import { present } from "../../support/present.ts"

describe.skipIf(!requireEngine("rqlite", "leases after a change of members").available)("leases in rqlite", () => {
  it.live("can be read after a node has left or joined an idle cluster", () =>
    Effect.gen(function* () {
      const { nodes } = yield* startRqliteCluster({ voters: 1, nonVoters: 1 })
      const leader = present(nodes[0])
      const other = present(nodes[1])
      const store = Context.get(
        yield* Layer.build(layerRqlite({ urls: [leader.url], timeout: "5 seconds" })),
        LeaseStore
      )
      yield* store.takeOver("x", { from: undefined, holder: "a#1", ttlMillis: 5000, epochMin: 1 })
      // A term's first linearizable read is a strong one, which hides the fault.
      const lease = yield* store.read("x")

      yield* other.kill
      const body = JSON.stringify({ id: other.id })
      yield* Effect.promise(() => httpAnswer(`${leader.url}/remove`, { method: "DELETE", body, timeoutMillis: 10_000 }))
      assert.deepStrictEqual(yield* store.read("x"), lease)

      yield* other.restart
      assert.deepStrictEqual(yield* store.read("x"), lease)
    })
  )
})
