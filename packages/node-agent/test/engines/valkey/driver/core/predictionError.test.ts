import { assert, describe, it } from "@effect/vitest"

import { predictionErrors, sharesOf } from "../../../../../src/engines/valkey/driver/core/predictionError.ts"

describe("the error of a prediction", () => {
  it("compares parts of all load, so that a busier hour is none", () => {
    const before = sharesOf(Float64Array.of(10, 0, 30, 0, 60, 0), 2, [1, 2])
    assert.deepStrictEqual(before, [0.9, 0])
    const busier = sharesOf(Float64Array.of(20, 5, 60, 5, 120, 0), 2, [1, 2])
    assert.deepStrictEqual(predictionErrors(before, busier), [0, undefined])
    const idle = sharesOf(Float64Array.of(10, 0, 0, 0, 0, 0), 2, [1, 2])
    assert.deepStrictEqual(predictionErrors(before, idle), [-1, undefined])
  })
})
