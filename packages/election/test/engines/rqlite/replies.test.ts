import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { decodeCounters, decodeStatus } from "../../../src/engines/rqlite/replies.ts"
import { recorded } from "../../support/inspections.ts"

const databaseOf = (status: string) => Effect.runSync(decodeStatus("", status)).health.database
const lacksWal = (status: string) => databaseOf(status)?.lacksWal

it("misses a WAL only if the file alone is smaller than the database", () => {
  const [withWal] = recorded("rqlite-8")
  const [checkpointed] = recorded("rqlite-10")
  assert.deepStrictEqual([withWal, checkpointed, withWal.replace(/"wal_size":\d+/, '"wal_size":0')].map(lacksWal), [
    false,
    false,
    true
  ])
})

it.each([
  [0, "-raft-reap-node-timeout=1m", undefined],
  [1, "-raft-reap-node-timeout=1m", "anyNode"],
  [1, "-raft-reap-read-only-node-timeout=1m", "readOnly"]
])("tells whom %i removals under %s may have met", (count, flag, reaped) => {
  const vars = { cmdline: [flag], db: { execution_errors: 0 }, store: { nodes_reaped_ok: count } }
  assert.strictEqual(Effect.runSync(decodeCounters(JSON.stringify(vars))).reaped, reaped)
})

it("takes the size from the pages, which a client cannot falsify, and from db_size only without them", () => {
  const falsified = recorded("rqlite-10")[0].replace(/"db_size":\d+/, '"db_size":4096000000')
  assert.include(databaseOf(falsified), { sizeBytes: 4096, lacksWal: false })
  assert.include(databaseOf(falsified.replace('"mem_stats"', '"other"')), { sizeBytes: 4_096_000_000 })
})
