import { assert, it } from "@effect/vitest"

import { reasonToTake } from "../../../../src/shards/host/core/reasonToTake.ts"

/** It began to leave at 0, and then took one handler with the label `[100, 0]`. */
const shard = {
  closedAtMillis: 0,
  hasOldHandler: false,
  latest: [100, 0],
  takenMillis: [Infinity, Infinity, 0],
  calledMillis: Infinity,
  progressMillis: -Infinity
}
const later = [200, 0]
const deeper = [200, 0, 0]

it.each([
  ["an earlier call", {}, [99, 5], 5000, "earlier"],
  ["a call below its own handler", {}, [100, 0, 3], 5000, "earlier"],
  ["a later call", {}, later, 500, undefined],
  ["a call in the first second of an old handler", { hasOldHandler: true }, later, 999, "oldHandler"],
  ["a call beside an old handler that waits for no call", { hasOldHandler: true }, later, 1000, undefined],
  ["a call beside an old handler that is stuck", { hasOldHandler: true, calledMillis: 0 }, later, 1000, "oldHandler"],
  ["a call before its own has waited 250 ms", { calledMillis: 0 }, deeper, 249, undefined],
  ["a call after its own has waited 250 ms", { calledMillis: 0 }, later, 250, "deadlock"],
  ["such a call after the first second", { calledMillis: 0 }, later, 1999, undefined],
  ["a call after its own has waited 2 s", { calledMillis: 0 }, later, 2000, "deadlock"],
  ["such a call while its own calls are ending", { calledMillis: 0, progressMillis: 1500 }, later, 2000, undefined],
  ["a deeper call", { calledMillis: 1000 }, deeper, 1250, "deeper"],
  ["a deeper call beside a slow handler", { calledMillis: 1000, takenMillis: [0, 0, 0, 0] }, deeper, 1250, undefined]
])("a leaving shard judges %s", (...[, changes, label, nowMillis, reason]) => {
  assert.strictEqual(reasonToTake({ ...shard, ...changes }, label, nowMillis), reason)
})
