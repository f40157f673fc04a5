import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { type AgentConfig, configFrom } from "../../AgentConfig.ts"

describe("a configuration in code", () => {
  it.effect.each([
    ["as in YAML", "5s"],
    ["as text of Effect", "5 seconds"],
    ["as an object", { seconds: 5 }],
    ["in milliseconds", 5000],
    ["as a Duration", Duration.seconds(5)]
  ] as const)("has times %s", ([, deadAfter]) =>
    Effect.gen(function* () {
      const config = yield* configFrom({
        cluster: "x",
        membership: { deadAfter },
        node: { id: "a", tags: { left: "5 seconds" } }
      })
      assert.strictEqual(Duration.toMillis(config.membership.deadAfter), 5000)
      // Only times are rewritten.
      assert.strictEqual(config.node.tags["left"], "5 seconds")
    })
  )

  it.effect("refuses what is no time in one sentence", () =>
    Effect.gen(function* () {
      const refused = yield* Effect.flip(configFrom({ cluster: "x", membership: { deadAfter: "5 sconds" } }))
      assert.match(
        refused.message,
        /membership\.deadAfter: expected a duration such as 500ms, 1s or 2m, got "5 sconds"$/
      )
    })
  )

  it.effect("can be read and changed without checking the kind of the engine", () =>
    Effect.gen(function* () {
      const backend: { kind: "rqlite" | "etcd" | "nats"; url?: string } = {
        kind: "etcd",
        url: "http://127.0.0.1:2379"
      }
      const config = yield* configFrom({ cluster: "x", backend })
      const url: string | undefined = config.backend.url
      assert.strictEqual(url, "http://127.0.0.1:2379")
      assert.isUndefined(config.backend.token ?? config.backend.dataFolder)
      const changed: AgentConfig = {
        ...config,
        backend: { ...config.backend, url: "http://127.0.0.1:4001" },
        membership: { ...config.membership, peers: [...config.membership.peers, { id: "b" }] }
      }
      assert.strictEqual(changed.backend.url, "http://127.0.0.1:4001")
    })
  )
})
