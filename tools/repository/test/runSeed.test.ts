import { Effect, Random } from "effect"
import { assert, describe, it } from "vitest"

import { runSeed } from "../src/runSeed.ts"

describe("the seed of a run", () => {
  it("is fixed in npm test and the gate, and fresh at night", () => {
    assert.deepStrictEqual([runSeed(undefined, "quick"), runSeed("", "gate")], [1, 1])
    assert.isAbove(new Set(Array.from({ length: 5 }, () => runSeed(undefined, "nightly"))).size, 1)
  })

  it("may be chosen", () => {
    assert.strictEqual(runSeed("0", "nightly"), 0)
    for (const wrong of ["x", "-1", "1.5", "268435456"])
      assert.throws(() => runSeed(wrong, "nightly"), /COTERIE_SEED must be a whole number below 268435456/)
  })

  const drawn: Array<ReadonlyArray<number>> = []
  it("gives a test the same numbers each time, from Math.random and from Effect", { repeats: 1 }, () => {
    drawn.push([Math.random(), Effect.runSync(Random.next)])
    assert.deepStrictEqual(drawn.at(-1), drawn[0])
    assert.notStrictEqual(drawn[0]?.[0], drawn[0]?.[1])
  })
})
