import { assert, it } from "@effect/vitest"
import { Duration, Effect, Redacted } from "effect"
import { TestClock } from "effect/testing"

import { makeEtcdClient } from "../../../src/engines/etcd/EtcdClient.ts"

it.effect("sends a refused password only once in five seconds", () =>
  Effect.gen(function* () {
    let attempts = 0
    const refusal = { status: 400, body: '{"code":3,"message":"etcdserver: authentication failed"}' }
    const http = { ask: () => Effect.sync(() => (attempts++, refusal)) }
    const auth = { username: "coterie", password: Redacted.make("wrong") }
    const client = makeEtcdClient(http, { origin: "http://a", auth })
    const request = { path: "/v3/maintenance/status", body: {}, timeout: Duration.seconds(1) }
    for (let second = 0; second < 10; second++) {
      assert.strictEqual((yield* Effect.flip(client.ask("http://a", request))).failure._tag, "Unauthorized")
      yield* TestClock.adjust("1 second")
    }
    assert.strictEqual(attempts, 2)
  })
)
