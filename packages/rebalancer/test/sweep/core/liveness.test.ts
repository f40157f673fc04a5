import { assert, describe, it } from "vitest"

import { type Liveness, shouldKick } from "../../../src/sweep/core/liveness.ts"

describe("kick rules", () => {
  it.each<[Liveness | undefined, Liveness, boolean]>([
    [undefined, "alive", true],
    ["dead", "alive", true],
    ["left", "alive", true],
    ["suspect", "alive", false],
    ["alive", "alive", false],
    [undefined, "dead", true],
    ["alive", "dead", true],
    ["suspect", "dead", true],
    ["left", "dead", true],
    [undefined, "left", true],
    ["alive", "left", true],
    ["suspect", "left", true],
    ["dead", "left", true],
    [undefined, "suspect", false],
    ["alive", "suspect", false],
    ["dead", "suspect", false]
  ])("%s to %s kicks: %s", (previous, next, kicks) => {
    assert.strictEqual(shouldKick(previous, next), kicks)
  })
})
