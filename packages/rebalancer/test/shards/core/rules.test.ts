import { assert, describe, it } from "vitest"

import { emptyLog, logChange, tellChanges } from "../../../src/shards/coordinator/core/changeLog.ts"
import { nextToken, termEnd, termOf } from "../../../src/shards/core/fencingToken.ts"
import { shardTiming } from "../../../src/shards/core/timing.ts"

describe("tokens", () => {
  it("rise with every assignment and every term, and name their term", () => {
    const first = nextToken(3, 0) ?? 0
    const second = nextToken(3, first) ?? 0
    const third = nextToken(4, second) ?? 0
    assert.deepStrictEqual([first, second, third].map(termOf), [3, 3, 4])
    assert.isTrue(first < second && second < third)
    assert.isTrue(Number.isSafeInteger(nextToken(termEnd - 1, 0)))
  })

  it("run out with the last one of a term, and are refused for terms that are too large", () => {
    assert.isUndefined(nextToken(3, 4 * 2 ** 20 - 1))
    assert.isUndefined(nextToken(3, nextToken(4, 0) ?? 0))
    assert.isUndefined(nextToken(termEnd, 0))
  })
})

describe("the timing", () => {
  it("follows from the election", () => {
    assert.deepStrictEqual(shardTiming({ intervalMillis: 1000, failOverMillis: 5500 }), {
      intervalMillis: 1000,
      leaseMillis: 7500,
      waitMillis: 7500
    })
  })
})

describe("the log of changes", () => {
  it("tells the last change of each shard once, in parts that go on where the one before ended", () => {
    const log = emptyLog(5)
    for (const shard of [0, 1, 2, 1, 3, 1, 0, 4, 4, 4, 2, 0, 1, 3, 3]) logChange(log, shard)
    const told: Array<number> = []
    for (let version = 0; version < log.version;) {
      let room = 2
      version = tellChanges(log, version, (shard) => {
        if (room === 0) return false
        room--
        told.push(shard)
        return true
      })
    }
    assert.deepStrictEqual(told, [4, 2, 0, 1, 3])
  })
})
