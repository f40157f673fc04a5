import { assert, describe, it } from "vitest"

import type { Leases, Renewal } from "../../../../src/shards/core/messages.ts"
import { startHost, stepHost } from "../../../../src/shards/host/core/host.ts"
import { leaseLeftMillis } from "../../../../src/shards/host/core/leaseShards.ts"

const leaseMillis = 8200

/** A host with one coordinator, whose answers the test writes. */
const makeHost = () => {
  const host = startHost(
    {
      space: { name: "rooms", shards: 4 },
      run: "this run",
      capacity: 1,
      handOverMillis: 3000,
      intervalMillis: 1000,
      drift: 0.025
    },
    0
  )
  const step = (nowMillis: number, event: Parameters<typeof stepHost>[1]) => stepHost(host, event, nowMillis)
  step(0, { _tag: "LeaderKnown", node: "leader" })
  return {
    host,
    step,
    renew: (nowMillis: number): Renewal => {
      step(nowMillis, { _tag: "Refresh" })
      const effect = step(nowMillis, { _tag: "Tick" }).find(({ _tag }) => _tag === "Renew")
      if (effect?._tag !== "Renew") throw new Error("no renewal")
      return effect.renewal
    },
    answer: (nowMillis: number, answer: Partial<Leases> & { readonly sentAtMillis: number }) =>
      step(nowMillis, {
        _tag: "Answered",
        answer: {
          _tag: "Leases",
          term: 1,
          run: "this run",
          leaseMillis,
          intervalMillis: 1000,
          table: { since: 0, version: 0, owners: [] },
          hasOthers: true,
          isSettled: true,
          isReady: true,
          more: false,
          ...answer
        }
      }),
    left: (nowMillis: number, token: number) => leaseLeftMillis(host, { shard: 2, token, nowMillis })
  }
}

const given = { since: 0, version: 1, run: [2, 101], stop: [] }

describe("a lease", () => {
  it("counts from the question, ends early for clocks that drift, and is renewed by a short answer", () => {
    const { answer, left } = makeHost()
    assert.deepStrictEqual(answer(500, { sentAtMillis: 100, listing: given }), [
      { _tag: "Start", shard: 2, token: 101 }
    ])
    assert.strictEqual(left(500, 101), 100 + leaseMillis - 400 - 500)
    assert.strictEqual(left(500, 100), 0)
    answer(1500, { sentAtMillis: 1100, listing: { since: 1, version: 1, run: [], stop: [] } })
    assert.strictEqual(left(1500, 101), 1100 + leaseMillis - 400 - 1500)
  })

  it("runs out without an answer: the work stops, and its token never starts again", () => {
    const { answer, left, renew, step } = makeHost()
    answer(0, { sentAtMillis: 0, listing: given })
    assert.deepStrictEqual(step(7799, { _tag: "WorkEnded", shard: 0, token: 1 }), [])
    assert.deepStrictEqual(step(7800, { _tag: "WorkEnded", shard: 0, token: 1 }), [
      { _tag: "Stop", shard: 2, token: 101, reason: "leaseRanOut" }
    ])
    assert.strictEqual(left(7800, 101), 0)
    assert.deepStrictEqual(renew(7900).ending, [2])
    step(8000, { _tag: "WorkEnded", shard: 2, token: 101 })
    assert.deepStrictEqual(answer(8100, { sentAtMillis: 7900, listing: given }), [])
    assert.deepStrictEqual(renew(8200).letGo, [2, 101])
  })

  it("is not renewed by an answer to another run, of an older term, or that does not list the shard", () => {
    const { answer, left } = makeHost()
    answer(0, { sentAtMillis: 0, term: 2, listing: given })
    const before = left(0, 101)
    const listing = { since: 1, version: 1, run: [], stop: [] }
    assert.deepStrictEqual(answer(0, { sentAtMillis: 1000, term: 2, run: "another run", listing }), [
      { _tag: "Dropped", reason: "otherRun" }
    ])
    assert.deepStrictEqual(answer(0, { sentAtMillis: 1000, term: 1, listing }), [
      { _tag: "Dropped", reason: "oldTerm" }
    ])
    answer(0, { sentAtMillis: 1000, term: 2 })
    answer(0, { sentAtMillis: 1000, term: 2, listing: { ...listing, since: 0, version: 2 } })
    answer(0, { sentAtMillis: 1000, term: 3, listing: { ...listing, since: 0 } })
    assert.strictEqual(left(0, 101), before)
  })
})

describe("a shard that is to stop", () => {
  const stopping = { since: 1, version: 2, run: [], stop: [2, 101] }

  it("stays owned while its finalizers run, and is let go after them, until an answer shows that this is known", () => {
    const { answer, left, renew, step } = makeHost()
    answer(0, { sentAtMillis: 0, listing: given })
    assert.deepStrictEqual(answer(1000, { sentAtMillis: 1000, listing: stopping }), [
      { _tag: "Stop", shard: 2, token: 101, reason: "moved" }
    ])
    assert.strictEqual(left(1000, 101), 3000)
    assert.deepStrictEqual(renew(1500).letGo, [])
    step(2000, { _tag: "WorkEnded", shard: 2, token: 101 })
    assert.strictEqual(left(2000, 101), 0)
    assert.deepStrictEqual(renew(2001).letGo, [2, 101])
    // The answer to an earlier question proves nothing.
    answer(2100, { sentAtMillis: 1500 })
    assert.deepStrictEqual(renew(2200).letGo, [2, 101])
    answer(2300, { sentAtMillis: 2001 })
    assert.deepStrictEqual(renew(2400).letGo, [])
  })

  it("is let go after the handover time although finalizers still run, and cannot come back before they end", () => {
    const { answer, left, renew, step } = makeHost()
    answer(0, { sentAtMillis: 0, listing: given })
    answer(1000, { sentAtMillis: 1000, listing: stopping })
    step(4000, { _tag: "Tick" })
    assert.strictEqual(left(4000, 101), 0)
    const { ending, letGo } = renew(4001)
    assert.deepStrictEqual({ ending, letGo }, { ending: [2], letGo: [2, 101] })
    answer(4010, { sentAtMillis: 4001 })
    const again = { since: 2, version: 3, run: [2, 102], stop: [] }
    assert.deepStrictEqual(answer(4100, { sentAtMillis: 4001, listing: again }), [])
    assert.deepStrictEqual(renew(4200).letGo, [2, 102])
  })
})

describe("a process that leaves", () => {
  it("stops everything at once, and starts nothing more", () => {
    const { answer, renew, step } = makeHost()
    answer(0, { sentAtMillis: 0, listing: given })
    assert.deepStrictEqual(step(100, { _tag: "Leave" }), [{ _tag: "Stop", shard: 2, token: 101, reason: "leaving" }])
    assert.deepStrictEqual(
      answer(200, { sentAtMillis: 100, listing: { since: 1, version: 2, run: [3, 101], stop: [] } }),
      []
    )
    const { draining, letGo } = renew(300)
    assert.deepStrictEqual({ draining, letGo }, { draining: true, letGo: [3, 101] })
  })
})
