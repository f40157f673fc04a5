import { assert, describe, it } from "vitest"

import { checkHistory, graceMillis } from "../../../../src/system/promises/shards/checkHistory.ts"
import { coverageOf, gapsIn } from "../../../../src/system/promises/shards/coverage.ts"
import type { HistoryEvent, Level, ProcessReport } from "../../../../src/system/promises/shards/History.ts"

const event = (at: number, report: ProcessReport): HistoryEvent => ({
  ...report,
  at,
  process: "a",
  awakeMillis: at
})
const historyOf = (events: ReadonlyArray<HistoryEvent>, hasState = true) => ({
  shards: 2,
  hasState,
  events: events.toSorted((left, right) => left.at - right.at),
  stored: new Set(["w1", "w2"])
})
const broken = (...events: ReadonlyArray<HistoryEvent>) => checkHistory(historyOf(events)).map(({ rule }) => rule)

const committed = (at: number, position: number, { shard = 0, token = 1 } = {}) =>
  event(at, { _tag: "Committed", id: `w${position}`, shard, token, position })

/** Reads begin at 10 s. */
const asked = (level: Level, after?: number) =>
  event(10_000, { _tag: "Asked", id: "r", shard: 0, level, after, limitMillis: 500 })
const saw = (seen: number, { age = 0, at = 10_100, isIntact = true, position = seen } = {}) =>
  event(at, { _tag: "Read", id: "r", seen, position, age, servedBy: "b", isRemote: true, isIntact })
const failed = (code: string) => event(10_100, { _tag: "ReadFailed", id: "r", code, detail: "" })

/** Position 1 is 3 s old when a read begins, and position 2 is 1 s old. */
const writes = [committed(7000, 1), committed(9000, 2)]

describe("checkHistory, on reads", () => {
  it("finds a strong read that lacks a write from just before it began", () => {
    assert.isEmpty(broken(committed(9999, 1), asked("strong"), saw(1)))
    assert.include(broken(committed(9999, 1), asked("strong"), saw(0)), "staleRead")
  })

  it("lets a strong read see or miss a write that commits while it is open", () => {
    for (const seen of [0, 1]) assert.isEmpty(broken(asked("strong"), committed(10_001, 1), saw(seen)))
  })

  it("does not hold the writes of another shard against a read", () => {
    assert.isEmpty(broken(committed(9000, 1, { shard: 1 }), asked("strong"), saw(0)))
  })

  it("takes the highest position when commits are recorded out of order", () => {
    assert.include(broken(committed(8000, 2), committed(9000, 1), asked("strong"), saw(1)), "staleRead")
  })

  it("finds a bounded read that lacks a write older than its bound, and no other", () => {
    assert.isEmpty(broken(...writes, asked("bounded_staleness:1.1"), saw(1, { age: 1.1 })))
    assert.include(broken(...writes, asked("bounded_staleness:0.9"), saw(1, { age: 0.9 })), "staleRead")
    assert.include(broken(...writes, asked("bounded_staleness:2"), saw(0, { age: 2 })), "staleRead")
  })

  it("lets an eventual read lack any write, but finds one that is older than it says", () => {
    assert.isEmpty(broken(...writes, asked("eventual"), saw(0, { age: 3.1 })))
    assert.deepStrictEqual(broken(...writes, asked("eventual"), saw(0, { age: 2.9 })), ["wrongAge"])
  })

  it.each([
    ["strong", 0.001],
    ["bounded_staleness:2", 2.001],
    ["eventual", -1]
  ] as const)("finds a %s read with the age %d", (level, age) => {
    assert.deepStrictEqual(broken(...writes, asked(level), saw(2, { age })), ["wrongAge"])
  })

  it.each(["eventual", "bounded_staleness:5"] as const)("finds a %s read below `after`", (level) => {
    assert.isEmpty(broken(...writes, asked(level, 1), saw(1, { age: 2 })))
    assert.deepStrictEqual(broken(...writes, asked(level, 2), saw(1, { age: 2 })), ["readBeforeAfter"])
    assert.deepStrictEqual(broken(...writes, asked(level, 2), saw(2, { position: 1 })), ["readBeforeAfter"])
  })

  it("finds an answer that is not this read's, or is behind the position that comes with it", () => {
    assert.isEmpty(broken(asked("eventual"), saw(2, { position: 1 })))
    assert.deepStrictEqual(broken(asked("eventual"), saw(1, { position: 2 })), ["wrongAnswer"])
    assert.deepStrictEqual(broken(asked("eventual"), saw(1, { isIntact: false })), ["wrongAnswer"])
  })

  it("finds a refusal that no fault explains", () => {
    assert.isEmpty(broken(asked("strong"), failed("catchUpFailed")))
    assert.deepStrictEqual(broken(...writes, asked("eventual", 2), failed("behind")), ["wrongRefusal"])
  })

  it("finds a read that is open past its timeout, or when its process ends", () => {
    assert.deepStrictEqual(broken(asked("strong"), saw(0, { at: 10_501 + graceMillis })), ["openPromise"])
    assert.deepStrictEqual(broken(asked("strong"), event(10_001, { _tag: "Exiting" })), ["openPromise"])
  })
})

/** A write at position 2 whose `catchUp()` gave `position`. */
const write = (position: number) => [
  event(1, { _tag: "Called", id: "w2", kind: "write", limitMillis: 500 }),
  event(2, { _tag: "Handled", id: "w2", shard: 0, token: 1, isOwner: true }),
  committed(3, 2),
  event(4, { _tag: "Returned", id: "w2", outcome: "answered", isIntact: true, position })
]

describe("checkHistory, on owners with state", () => {
  const started = event(8000, { _tag: "Started", shard: 0, token: 2, position: 1, isOwner: true })

  it.each([7500, 9000])("finds an owner that lacks a write which an earlier owner made at %i ms", (at) => {
    assert.isEmpty(broken(committed(7000, 1), started, committed(9000, 2, { token: 2 })))
    assert.deepStrictEqual(broken(committed(7000, 1), started, committed(at, 2)), ["staleOwner"])
  })

  it("finds a catchUp() that does not reach the handler's own write", () => {
    assert.isEmpty(broken(...write(2)))
    assert.deepStrictEqual(broken(...write(1)), ["writeNotApplied"])
  })
})

describe("coverage of reads", () => {
  it("counts only reads that were answered and had a write to miss", () => {
    const read = [asked("bounded_staleness:2", 1), saw(1, { age: 2 })]
    const counts = { strongReads: 0, boundedReads: 1, readsAfter: 1, remoteReads: 1, laggingReads: 1 }
    assert.include(coverageOf(historyOf([...writes, ...read])), counts)
    assert.include(coverageOf(historyOf(read)), { boundedReads: 0 })
    assert.include(coverageOf(historyOf([...writes, asked("strong"), failed("timeout")])), { strongReads: 0 })
  })

  it("demands reads of a run with state, and of no other", () => {
    const gap = "strongReads is 0; a run needs at least 100"
    assert.include(gapsIn(coverageOf(historyOf([]))), gap)
    assert.notInclude(gapsIn(coverageOf(historyOf([], false))).join(), "eads")
  })
})
