import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import {
  clientOf,
  pollUntil,
  requireEngine,
  startChangingCluster,
  startRedisSetup,
  startValkeyCluster
} from "../../src/index.ts"

const raft = (engine) =>
  Effect.map(startChangingCluster(engine), ({ nodes }) => ({ nodes: [...nodes.values()], entry: nodes.get("n2") }))

const clusters = [
  ["etcd", "etcd", raft("etcd"), 1],
  ["rqlite", "rqlite", raft("rqlite"), 1],
  ["nats", "nats", raft("nats"), 1],
  [
    "valkey",
    "valkey",
    Effect.map(startValkeyCluster(), ({ primaries }) => ({ nodes: primaries, entry: primaries[0] })),
    3
  ],
  [
    "sentinel",
    "redis",
    Effect.map(startRedisSetup({ engine: "redis", topology: "sentinel" }), ({ sentinels, servers }) => ({
      nodes: [...servers, ...sentinels].map(({ node }) => node),
      entry: sentinels[0].node
    })),
    1
  ]
] as const

for (const [kind, engine, start, leaders] of clusters)
  it.live.skipIf(!requireEngine(engine, "the judges' clients").available)(
    `the client of ${kind} reads back what it wrote, names the leaders, and rejects once the node is gone`,
    () =>
      Effect.gen(function* () {
        const { entry, nodes } = yield* start
        const { leads, prepare, read, write } = clientOf(kind, 10_000)
        const useCluster = async () => {
          await prepare?.(entry.url)
          for (const value of ["0", "1", "2"]) await write(entry.url, value)
          assert.sameMembers([...new Set(await read(entry.url))], ["0", "1", "2"])
          assert.lengthOf((await Promise.all(nodes.map(leads))).filter(Boolean), leaders)
        }
        // A young cluster may still hold an election.
        yield* Effect.promise(() => pollUntil(useCluster, { timeoutMillis: 60_000 }))
        yield* entry.kill
        assert.isTrue(yield* Effect.isFailure(Effect.tryPromise(() => write(entry.url, "3"))))
      })
  )
