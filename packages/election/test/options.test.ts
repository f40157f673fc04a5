import { OptionInvalid } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, type Layer, Redacted } from "effect"

import { layerEtcd as groupsOfEtcd } from "../src/engines/etcd/etcd.ts"
import { layerRqlite as groupsOfRqlite } from "../src/engines/rqlite/rqlite.ts"
import { LeasedQuorumElection, LeaseElection } from "../src/index.ts"
import { layerEtcd } from "../src/stores/etcd/etcd.ts"
import { layerPostgres } from "../src/stores/postgres/postgres.ts"
import { layerRqlite } from "../src/stores/rqlite/rqlite.ts"
import { layerSqlite } from "../src/stores/sqlite/sqlite.ts"

const url = "http://127.0.0.1:1"
const none = "must be more than zero, and finite, not"

describe("a layer with a wrong option", () => {
  it.effect.each([
    [LeaseElection.layer({ self: "a", ttl: "100 millis" }), "LeaseElection: ttl must be 500 ms to 1 day, not 100 ms"],
    [
      LeaseElection.layer({ self: "a", guard: { millisecondss: 1 } as never }),
      'LeaseElection: guard must be a time such as "5 seconds", 5000 (ms) or { seconds: 5 }, not {"millisecondss":1}'
    ],
    [
      LeasedQuorumElection.layer({ guard: 195 }),
      "LeasedQuorumElection: guard must be at least lease x 2 x drift / (1 + drift), here 196 ms, not 195 ms: two clocks may drift apart by that much"
    ],
    [layerSqlite({ path: "/nowhere", timeout: 0 }), `store/sqlite: timeout ${none} 0`],
    [
      layerPostgres({ url: Redacted.make("postgres://a:b@127.0.0.1/c"), timeout: "-1 seconds" }),
      `store/postgres: timeout ${none} -1 s`
    ],
    [layerRqlite({ urls: [url], timeout: "Infinity" }), `store/rqlite: timeout ${none} Infinity`],
    [
      layerEtcd({ urls: ["127.0.0.1:2379"] }),
      'store/etcd: urls[0] must be an http or https origin such as http://127.0.0.1:2379, not "127.0.0.1:2379"'
    ],
    [groupsOfRqlite({ verifyWindow: 0 }), `engine/rqlite: verifyWindow ${none} 0`],
    [groupsOfEtcd({ probeTimeout: 0 }), `engine/etcd: probeTimeout ${none} 0`]
  ] as ReadonlyArray<[Layer.Layer<unknown>, string]>)("%#: says so in one sentence", ([layer, sentence]) =>
    Effect.gen(function* () {
      const cause = yield* Effect.flip(Effect.sandbox(Effect.provide(Effect.void, layer)))
      const refusal = Cause.squash(cause)
      assert.instanceOf(refusal, OptionInvalid)
      assert.strictEqual(refusal.message, sentence)
    })
  )
})
