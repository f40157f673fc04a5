import { assert, it } from "@effect/vitest"

import { decide, nothingDecided } from "../../../src/overrides/core/decided.ts"
import { basicForm, newerForm } from "../../../src/overrides/core/publishedForms.ts"

it("a drain keeps its servers while a leader of an earlier release publishes only the basic form", () => {
  const full = decide(nothingDecided, { _tag: "drain", node: "a", servers: ["s1"] }, 0)
  assert.strictEqual(newerForm(basicForm(full), full), full)
  const paused = basicForm(decide(full, { _tag: "pause", untilMillis: 9 }, 1))
  assert.deepStrictEqual(newerForm(paused, full), { ...paused, drainedServers: full.drainedServers })
  assert.isEmpty(newerForm(basicForm(decide(full, { _tag: "undrain", node: "a" }, 1)), full).drainedServers)
})
