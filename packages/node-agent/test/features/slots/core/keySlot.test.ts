import { assert, describe, it } from "@effect/vitest"

import { keySlot } from "../../../../src/features/slots/core/keySlot.ts"

describe("the slot of a key", () => {
  // As CLUSTER KEYSLOT of Valkey 9.1.0 answers.
  it.each([
    ["", 0],
    ["123456789", 12739],
    ["{a}b", 15495],
    ["x{a}{b}", 15495],
    ["{}{a}", 13650],
    ["x{{a}}", 10276],
    ["{a", 10276],
    ["a}{b}", 3300],
    ["münchen 🙂", 15064]
  ])("of %j is the server's", (key, slot) => assert.strictEqual(keySlot(key).slot, slot))
})
