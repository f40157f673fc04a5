/** What only real stores show of `openJobs`. `bench -- cron` runs it through deploys and crashes. */
import { execFile } from "node:child_process"
import { promisify } from "node:util"

import {
  requireEngine,
  startEtcdCluster,
  startPostgres,
  startRedisSetup,
  startRqliteCluster
} from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { openJobs } from "../../src/jobs.ts"
import { readJobStatus, storeToRead } from "../../src/jobs/jobStatus.ts"
import { LeaseStore, type LeaseStoreError } from "../../src/stores/LeaseStore.ts"

const startRedis = startRedisSetup({ engine: "redis", topology: "single" })

const stores = {
  redis: Effect.map(startRedis, ({ url }) => url),
  postgres: Effect.map(startPostgres(), ({ url }) => url),
  etcd: Effect.map(startEtcdCluster({ nodes: 1 }), ({ nodes }) => `etcd:${nodes[0].url}`),
  rqlite: Effect.map(startRqliteCluster({ nodes: 1 }), ({ nodes }) => `rqlite:${nodes[0].url}`)
}

const script = `
  const { openJobs } = await import(${JSON.stringify(new URL("../../src/jobs.ts", import.meta.url))})
  const jobs = await openJobs({ store: process.argv[1], name: "shop", self: "script" })
  console.log(await jobs.runOnce({ name: "report", period: "1d" }, () => {}))`

/** A busy machine may let a call time out. */
const read = <A>(store: string, effect: Effect.Effect<A, LeaseStoreError, LeaseStore>) =>
  Effect.retry(Effect.provide(effect, storeToRead(store)), {
    while: ({ reason }) => reason._tag === "TimedOut"
  })

for (const [engine, start] of Object.entries(stores))
  describe.skipIf(!requireEngine(engine, "scheduled jobs").available)(`jobs in ${engine}`, () => {
    it.live("a reader creates nothing, and a script ends without stop()", () =>
      Effect.gen(function* () {
        const store = yield* start
        const status = read(store, readJobStatus("shop.report", Duration.seconds(10)))
        assert.deepInclude(yield* status, { outcome: null })
        if (engine === "postgres" || engine === "rqlite") {
          const { message } = yield* Effect.flip(
            read(
              store,
              LeaseStore.use((leases) => leases.read("any"))
            )
          )
          assert.include(message, "no such table")
        }
        const words = ["--conditions=@coterie/source", "--input-type=module", "-e", script, store]
        const { stdout } = yield* Effect.promise((signal) => promisify(execFile)(process.execPath, words, { signal }))
        assert.match(stdout, /^here$/m)
        assert.deepInclude(yield* status, { outcome: "succeeded", ranOn: "script" })
      })
    )
  })

describe.skipIf(!requireEngine("redis", "scheduled jobs").available)("after Redis has lost its data", () => {
  it.live("a process waits out the lease, and restores the record of a tick that has run", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* startRedis
      const warnings = []
      const logger = { info() {}, warn: (_, message) => warnings.push(message), error() {} }
      const jobs = yield* Effect.acquireRelease(
        Effect.promise(() => openJobs({ store: url, name: "shop", lease: "2s", logger })),
        ({ stop }) => Effect.promise(stop)
      )
      const tick = Effect.promise(() => jobs.runOnce({ name: "report", period: "1d" }, () => {}))
      assert.strictEqual(yield* tick, "here")
      yield* servers[0].node.restart
      assert.strictEqual(yield* tick, "elsewhere")
      assert.include(warnings.join(), "the server has lost the lease")
    })
  )
})
