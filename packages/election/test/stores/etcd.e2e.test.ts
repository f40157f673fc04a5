import { requireVersions, startEtcdCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { LeaseStore } from "../../src/index.ts"
import { layerEtcd, leaseCompare } from "../../src/stores/etcd/etcd.ts"
import { post, urlsOf } from "../support/leaseEngines.ts"

const base64 = (text) => Buffer.from(text).toString("base64")
const today = 1_800_000_000_000

for (const { available, name: version, program } of requireVersions("etcd", "tokens in etcd"))
  describe.skipIf(!available)(`tokens in ${version}`, () => {
    it.live("follow the clock, except in a lease that 2.0 has held, and `leaseCompare` knows both", () =>
      Effect.gen(function* () {
        const urls = urlsOf((yield* startEtcdCluster({ nodes: 1, program })).nodes)
        const ask = (path, body) => Effect.promise(() => post(`${urls[0]}/v3/kv/${path}`, body))
        const holds = (name, token) =>
          Effect.map(ask("txn", { compare: [leaseCompare(name, token)] }), ({ succeeded }) => succeeded === true)
        /** A new process. One of 2.0 ignores the time of day. */
        const take = Effect.fnUntraced(function* (name: string, epochMin: number) {
          const store = Context.get(yield* Layer.build(layerEtcd({ urls, timeout: "20 seconds" })), LeaseStore)
          const from = yield* store.read(name)
          const epoch = yield* store.takeOver(name, { from, holder: "a#1", ttlMillis: 5000, epochMin })
          const by = { holder: "a#1", epoch }
          assert.isTrue(yield* store.renew(name, by))
          assert.isTrue(yield* holds(name, epoch))
          return { by, epoch, store, release: store.release(name, by) }
        })
        const write = Effect.map(ask("put", { key: base64("other") }), ({ header }) => header.revision)

        const first = yield* take("new", today)
        assert.strictEqual(first.epoch, today)
        const second = yield* take("new", today + 60_000)
        assert.strictEqual(second.epoch, today + 60_001)
        assert.isFalse(yield* holds("new", first.epoch))
        assert.isFalse(yield* first.release)
        assert.isTrue(yield* second.release)
        assert.isFalse(yield* holds("new", second.epoch))
        assert.isAbove((yield* take("new", 1)).epoch, second.epoch, "with a clock that is behind")

        const job = yield* take("job", 1)
        yield* job.store.notes.write("job", "jobs", { by: job.by, from: 0, text: "{}" })
        yield* job.release
        yield* Effect.repeat(write, { times: 20 })
        yield* ask("compaction", { revision: yield* write })
        const old = yield* take("old", 1)
        yield* Effect.repeat(write, { times: 5 })
        yield* old.release
        yield* Effect.repeat(write, { times: 5 })
        for (const name of ["old", "old", "job"]) assert.isBelow((yield* take(name, today)).epoch, 1000, name)
        assert.isFalse(yield* holds("old", old.epoch))
        assert.strictEqual((yield* take("after a compaction", today)).epoch, today)
      })
    )
  })
