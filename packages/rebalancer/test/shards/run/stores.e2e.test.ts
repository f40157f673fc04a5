import { requireEngine, startEtcdCluster, startPostgres, startRqliteCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Pool } from "pg"

import { hostsHere, until } from "../../support/hostsHere.ts"

const stores = {
  postgres: Effect.map(startPostgres(), ({ node, url }) => ({
    node,
    store: new Pool({ connectionString: url })
  })),
  etcd: Effect.map(startEtcdCluster({ size: 1 }), ({ nodes: [node] }) => ({
    node,
    store: `etcd:${node.url}`
  })),
  rqlite: Effect.map(startRqliteCluster({ size: 1 }), ({ nodes: [node] }) => ({
    node,
    store: `rqlite:${node.url}`
  }))
}

describe("processes that start while their store is down", () => {
  for (const engine of ["postgres", "etcd", "rqlite"] as const)
    it.live.skipIf(!requireEngine(engine, "the secret of runShards").available)(
      `agree on a secret once ${engine} is back`,
      () => {
        const { runs, start, warnings } = hostsHere()
        return Effect.gen(function* () {
          const { node, store } = yield* stores[engine]
          yield* node.kill
          const options = { store, host: "127.0.0.1", lease: "2 seconds" } as const
          const hosts = yield* Effect.promise(() => Promise.all([start("a", options), start("b", options)]))
          yield* node.restart
          yield* Effect.promise(async () => {
            await until(() => runs("a") === 2 && runs("b") === 2)
            await hosts[0].stop()
            await until(() => runs("b") === 4)
            await hosts[1].stop()
          })
          assert.notInclude(warnings.join("\n"), "unauthenticated")
        }).pipe(Effect.scoped)
      }
    )
})
