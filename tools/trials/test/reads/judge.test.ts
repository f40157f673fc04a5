import { assert, describe, it } from "vitest"

import { judge } from "../../src/reads/judge.ts"

const writes = [1, 2, 3].map((value) => ({ value, atMillis: 1000 * value }))

describe("the judge of reads", () => {
  it("counts from the first write that an answer missed to the start of the read", () => {
    const answers = [
      { beganMillis: 4500, value: 1, claimedAgeMillis: 2000 },
      { beganMillis: 3900, value: 1, claimedAgeMillis: 1800 },
      { beganMillis: 2500, value: 2, claimedAgeMillis: 0 },
      { beganMillis: 9000, value: 3 }
    ]
    assert.deepStrictEqual(judge(writes, { answers, asked: 5, boundMillis: 2000 }), {
      asked: 5,
      served: 4,
      tooOld: 1,
      olderThanClaimed: 2,
      worstMillis: 2500
    })
  })
})
