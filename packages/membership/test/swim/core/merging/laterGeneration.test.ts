/** A process that announces itself under a later generation, as it does when its first one was taken. */
import { assert, describe, it } from "@effect/vitest"

import { alive, Bench, dead, suspect } from "../swimBench.ts"
import { recordOf } from "../swimWorld.ts"

const later = { generation: 2, instance: recordOf("x").instance }

describe("the same process under a later generation", () => {
  it.each([
    { given: "alive", facts: [alive(3)], view: "alive 2/0", changes: [] },
    {
      given: "suspect",
      facts: [alive(3), suspect(3)],
      view: "alive 2/0",
      changes: ["Recovered suspect>alive"]
    },
    { given: "dead", facts: [alive(3), dead(3)], view: "alive 2/0", changes: ["Recovered dead>alive"] },
    {
      given: "alive, then suspect at that generation",
      facts: [alive(3), { ...suspect(0), ...later }],
      view: "suspect 2/0 timer",
      changes: []
    },
    {
      given: "dead, then suspect at that generation",
      facts: [alive(3), dead(3), { ...suspect(0), ...later }],
      view: "suspect 2/0 timer",
      changes: ["Recovered dead>alive", "Suspected alive>suspect"]
    }
  ])("is no restart: $given", ({ changes, facts, view }) => {
    const bench = new Bench()
    for (const fact of facts) bench.hear(fact)
    bench.hear(alive(0, 2, later))
    assert.strictEqual(bench.view, view)
    assert.deepStrictEqual(bench.changes, changes)
  })
})
