import { assert, describe, it } from "@effect/vitest"

import { brokenPromises } from "../../../../src/valkey/chaos/core/brokenPromises.ts"

const at = (seconds) => ({ askedAt: seconds * 1000, answeredAt: seconds * 1000 + 100 })
const drain = (seconds, shard, more = {}) => ({
  _tag: "Drain",
  shard,
  fill: 0.4,
  otherFills: [0.5, 0.6, 0.95],
  ...at(seconds),
  ...more
})
const undrain = (seconds, shard) => ({ _tag: "Undrain", shard, ...at(seconds) })
const pause = (seconds) => ({ _tag: "Pause", ...at(seconds) })
const resume = (seconds) => ({ _tag: "Resume", ...at(seconds) })
const job = (seconds, from, to, more = {}) => ({
  from,
  to,
  slots: 10,
  unlistedAt: seconds * 1000,
  listedAt: seconds * 1000 + 200,
  isCompleted: true,
  ...more
})

const stuck = { right: "cluster|migration", namedAfterMillis: 10_000, isStillNamed: false }
const writes = { acknowledged: 1000, lost: 0, refused: 0, lacking: 0, keysDamaged: 0 }
const promotion = (seconds, shard = 0) => ({
  shard,
  address: "x:1",
  unseenAt: seconds * 1000,
  seenAt: seconds * 1000 + 200
})
const placed = { address: "x:1", cause: "locality" }

/** A run that passes: shard 3 is drained from second 100 on. */
const good = {
  orders: [drain(100, 3)],
  jobs: [job(102, 3, 0)],
  emptied: [{ shard: 3, at: 103_000 }],
  unfinished: [],
  stuck: [stuck],
  writes,
  evictedKeys: 0,
  promotions: [promotion(90)],
  recorded: [placed],
  missed: [],
  rangesMax: 200,
  fillMax: 0.9
}

/** The verdict when these orders and jobs come before those of the good run. */
const after = (orders, jobs, emptied = []) =>
  brokenPromises({
    ...good,
    orders: [...orders, ...good.orders],
    jobs: [...jobs, ...good.jobs],
    emptied: [...emptied, ...good.emptied]
  })

/** The verdict on one more drain, which is taken back. */
const verdict = (more: object) => after([drain(10, 0, more), undrain(20, 0)], [])

describe("the checker of the chaos trial", () => {
  it("passes a run that reaches every limit and exceeds none", () => {
    assert.deepStrictEqual(brokenPromises(good), [])
  })

  it.each([
    ["3 keys were evicted", { evictedKeys: 3 }],
    ["2 writes were refused for memory", { writes: { ...writes, refused: 2 } }],
    ["4 acknowledged writes were lost", { writes: { ...writes, lost: 4 } }],
    ["5 keys are gone or have another size", { writes: { ...writes, keysDamaged: 5 } }],
    ["the slot map grew to 201 ranges, more than 200", { rangesMax: 201 }],
    ["the drain of shard 3 was accepted, and left 7 slots there", { unfinished: [{ shard: 3, slotsLeft: 7 }] }],
    [
      "status still names the right cluster|migration, which was given back",
      { stuck: [{ ...stuck, isStillNamed: true }] }
    ],
    ["the run proves too little: no write was acknowledged", { writes: { ...writes, acknowledged: 0 } }],
    ["the run proves too little: no slot moved", { jobs: [job(102, 3, 0, { isCompleted: false })] }],
    ["the run proves too little: no drain finished", { emptied: [] }],
    ["the run proves too little: no move was stuck", { stuck: [] }],
    ["the run proves too little: placement started no failover", { recorded: [{ address: "x:1" }] }],
    ["6 calls failed for a function that their primary lacked", { writes: { ...writes, lacking: 6 } }],
    ["a future replica was given slots", { jobs: [job(5, 0, -1), ...good.jobs] }],
    ["a host kept two primaries", { missed: ["a host kept two primaries"] }],
    ["the failover to x:1 at 95.2 s is not in the agents' history", { promotions: [promotion(90), promotion(95)] }],
    [
      "the agents started the failover to x:1 at 90.2 s in a pause",
      { orders: [pause(80), resume(99), ...good.orders] }
    ],
    [
      "the agents started the failover to x:1 at 90.2 s while slots were moving",
      { jobs: [job(89, 0, 1, { runningAt: 91_000 }), ...good.jobs] }
    ]
  ])("finds that %s", (sentence, change) => {
    assert.deepStrictEqual(brokenPromises({ ...good, ...change }), [sentence])
  })

  it.each([
    [10_100, "too slow: status named the missing right cluster|migration after 10.1 s, not within 10.0 s"],
    [undefined, "status did not name the missing right cluster|migration at every agent"]
  ])("finds a stuck move that status names late or never (%s ms)", (namedAfterMillis, sentence) => {
    assert.deepStrictEqual(brokenPromises({ ...good, stuck: [{ ...stuck, namedAfterMillis }] }), [sentence])
  })

  it("finds a job that balances in a pause", () => {
    assert.deepStrictEqual(after([pause(10), resume(20)], [job(11.2, 0, 1)]), [
      "a job of 10 slots from shard 0 to shard 1 began after 11.2 s, in a pause, while shard 0 was not draining"
    ])
  })

  it("allows a job that may have been decided before the pause, or begun after it", () => {
    const seenLate = job(9, 0, 1, { listedAt: 15_000 })
    assert.deepStrictEqual(after([pause(10), resume(20)], [seenLate, job(11, 0, 1), job(19.9, 0, 1)]), [])
  })

  it("judges each pause by its own end", () => {
    const orders = [pause(10), resume(20), pause(30), resume(40)]
    assert.deepStrictEqual(after(orders, [job(25, 0, 1)]), [])
    assert.lengthOf(after(orders, [job(35, 0, 1)]), 1)
  })

  it("allows a drain's jobs in a pause, from the drain to the undrain, and no other shard's", () => {
    const orders = [pause(10), drain(15, 0), undrain(20, 0), resume(30)]
    assert.deepStrictEqual(after(orders, [job(14.9, 0, 1), job(21, 0, 1)]), [])
    for (const unwanted of [job(14, 0, 1), job(21.2, 0, 1), job(17, 2, 1)])
      assert.lengthOf(after(orders, [unwanted]), 1, JSON.stringify(unwanted))
  })

  it("takes a refused drain as no reason for a job", () => {
    const refused = drain(15, 0, { fill: 0.9, refusal: "no room" })
    assert.lengthOf(after([pause(10), refused, resume(30)], [job(17, 0, 1)]), 1)
  })

  it("finds a job that fills a draining shard", () => {
    assert.deepStrictEqual(after([drain(10, 1), undrain(20, 1)], [job(11, 0, 1), job(12, 0, 1), job(20, 0, 1)]), [
      "a job of 10 slots from shard 0 to shard 1 began after 12.0 s, while shard 1 was draining"
    ])
  })

  it("lets only a job of the drain take a shard's last slot, also outside a pause", () => {
    const orders = [drain(10, 0), undrain(20, 0)]
    const emptied = [{ shard: 0, at: 30_000 }]
    assert.deepStrictEqual(after(orders, [job(19, 0, 1), job(31, 0, 1)], emptied), [])
    assert.deepStrictEqual(after(orders, [job(19, 0, 1), job(25, 0, 1)], emptied), [
      "shard 0 lost its last slot at 30.0 s, while it was not draining"
    ])
  })

  it("demands that a drain is accepted if it clearly fits, and refused if it clearly does not", () => {
    assert.deepStrictEqual(verdict({ fill: 0.55, refusal: "no room" }), [
      "the drain of shard 0 at 10.0 s fits, and was refused: no room"
    ])
    assert.deepStrictEqual(verdict({ fill: 0.65, refusal: "no room" }), [])
    assert.deepStrictEqual(verdict({ fill: 0.65 }), [])
    assert.deepStrictEqual(verdict({ fill: 0.6, otherFills: [0.8, 0.8] }), [
      "the drain of shard 0 at 10.0 s cannot fit, and was accepted"
    ])
  })
})
