import { assert, it } from "@effect/vitest"

import { judge } from "../../../../src/replicas/applications/core/judge.ts"

it.each([
  [{ step: "drains", gapMs: 5001 }, 1],
  [{ step: "rollingRestart", hasLostRole: true }, 1],
  [{ step: "agentsDown", failedWrites: 1 }, 1],
  [{ step: "drains", failedWrites: 1 }, 0],
  [{ step: "deadMachine", gapMs: 20_000, hasLostRole: true }, 0]
])("%o breaks %i promises", (seen, count) => {
  assert.lengthOf(judge({ observations: [{ gapMs: 100, failedWrites: 0, hasLostRole: false, ...seen }] }), count)
})
