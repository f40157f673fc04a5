import { assert, describe, it } from "@effect/vitest"

import { scriptOf } from "../../../../src/valkey/chaos/core/script.ts"

const seeds = Array.from({ length: 20 }, (_, index) => index + 1)

describe("the script of a seed", () => {
  it("is the same each time, and differs from those of other seeds", () => {
    assert.deepStrictEqual(scriptOf(7), scriptOf(7))
    assert.strictEqual(new Set(seeds.map((seed) => JSON.stringify(scriptOf(seed).steps))).size, seeds.length)
  })

  it.each(seeds)("has every fault, and ends each pause and gives each right back (seed %i)", (seed) => {
    const tags = scriptOf(seed).steps.map(({ _tag }) => _tag)
    assert.includeMembers(tags, ["Drain", "Undrain", "FailOver", "KillLeader", "AwaitProblem", "AwaitEmpty"])
    assert.includeMembers(tags, ["Meet", "Replicate", "LoadFunctions", "LoseHost", "Transfer", "AwaitSpread"])
    assert.match(tags.filter((tag) => tag === "Pause" || tag === "Resume").join(""), /^(PauseResume)+$/)
    assert.deepStrictEqual(
      tags.filter((tag) => tag === "Revoke" || tag === "Grant"),
      ["Revoke", "Grant"]
    )
  })

  it("covers both eviction policies and both users within 20 seeds", () => {
    const scripts = seeds.map(scriptOf)
    assert.strictEqual(new Set(scripts.map(({ setup }) => setup.policy)).size, 2)
    const users = scripts.flatMap(({ steps }) => steps.flatMap((step) => (step._tag === "Revoke" ? [step.user] : [])))
    assert.strictEqual(new Set(users).size, 2)
  })
})
