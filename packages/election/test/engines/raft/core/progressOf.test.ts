import { assert, it } from "@effect/vitest"

import { progressOf } from "../../../../src/engines/raft/core/progressOf.ts"

const received = (bytes: number, failures = 0) => ({
  receivedBytes: new Map([["a", bytes]]),
  failedSnapshots: new Map([["a", failures]])
})
const at = (match: number, state = "StateReplicate") => ({ members: { a: { match, state } } })
const keepingUp = { committed: 10, before: received(1), after: received(2), ...at(10) }

it.each([
  ["keeps up if it has every entry and answers the leader", {}, "keepsUp"],
  ["does not keep up while it lacks an entry", at(9), "lags"],
  ["does not keep up while it hangs, though it has every entry", { after: received(1) }, undefined],
  ["does not keep up by metrics that are missing", { before: undefined }, undefined],
  ["gets no snapshot while the failures rise", { ...at(0, "StateSnapshot"), after: received(2, 1) }, "snapshotsFail"],
  ["keeps up despite old failures", { before: received(1, 9), after: received(2, 9) }, "keepsUp"],
  ["waits for a snapshot that the leader is sending", at(0, "StateSnapshot"), "getsSnapshot"]
])("a silent member %s", (_, change, expected) => {
  assert.strictEqual(progressOf({ ...keepingUp, ...change }).get("a"), expected)
})
