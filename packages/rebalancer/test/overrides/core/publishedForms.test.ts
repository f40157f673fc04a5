import { assert, it } from "@effect/vitest"
import { Struct } from "effect"

import { decide, nothingDecided } from "../../../src/overrides/core/decided.ts"
import { newerForm } from "../../../src/overrides/core/publishedForms.ts"

const basicForm = (decided) => Struct.omit(decided, ["drainedServers"])

it("a drain keeps its servers while only the basic form of a leader of 1.8 has arrived", () => {
  const full = decide(nothingDecided, { _tag: "drain", node: "a", servers: ["s1"] }, 0)
  assert.strictEqual(newerForm(basicForm(full), full), full)
  const paused = basicForm(decide(full, { _tag: "pause", untilMillis: 9 }, 1))
  assert.deepStrictEqual(newerForm(paused, full), { ...paused, drainedServers: full.drainedServers })
  assert.isEmpty(newerForm(basicForm(decide(full, { _tag: "undrain", node: "a" }, 1)), full).drainedServers)
})
