import { assert, it } from "vitest"

import { makeJobHistory } from "../../../../src/engines/valkey/driver/jobHistory.ts"

const rules = { pauseMaxMillis: 100, memoryReserve: 0.1, acceptEvictions: false, backpressureCpu: 0.8 }
const job = { from: "a", to: "b", source: { address: "a:1" }, target: { address: "b:1" } }

it.each([
  ["NOPERM User coterie has no permissions to run the 'cluster|migration' command", 1],
  ["Connection lost to target", 2]
])("%s is a problem from failure %i on", (failure, expected) => {
  const history = makeJobHistory(rules)
  const named = [1, 2].find(() => {
    history.noteEnd({ job, failure }, 0)
    return history.problem(0) !== undefined
  })
  assert.strictEqual(named, expected)
})
