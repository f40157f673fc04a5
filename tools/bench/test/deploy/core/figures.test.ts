import { assert, describe, it } from "vitest"

import { figuresOf } from "../../../src/deploy/core/figures.ts"

const window = { fromMillis: 1000, toMillis: 2000 }
const answered = (startMillis: number, endMillis: number, shard = 0) => ({ shard, startMillis, endMillis })
const failed = (startMillis: number, endMillis: number) => ({
  shard: 0,
  startMillis,
  endMillis,
  error: "no owner"
})

describe("figuresOf", () => {
  it("counts the requests that began in the window, whenever they ended", () => {
    const requests = [failed(999, 1500), answered(1000, 1010), answered(1999, 2400), failed(2000, 2001)]
    assert.deepStrictEqual(figuresOf(requests, window), {
      count: 2,
      failed: 0,
      firstError: undefined,
      longestWaitMillis: 401
    })
  })

  it("lets a failed request wait until its own shard answers again", () => {
    const requests = [
      answered(1000, 1001),
      failed(1100, 1101),
      answered(1200, 1201, 1),
      answered(9500, 9501),
      answered(9000, 9100)
    ]
    assert.include(figuresOf(requests, window), {
      failed: 1,
      firstError: "no owner",
      longestWaitMillis: 8000
    })
  })

  it("lets a failed request wait for ever when its shard never answers again", () => {
    assert.strictEqual(figuresOf([answered(1000, 1001), failed(1100, 1101)], window).longestWaitMillis, Infinity)
  })
})
