import { assert, describe, it } from "@effect/vitest"

import {
  hearRun,
  type MemberRun,
  predecessorLeftMillis,
  rivalOf,
  runName,
  twoRuns,
  votes
} from "../../../../src/strategies/leasedQuorum/core/incarnations.ts"

const timing = { overMillis: 5200, besideMillis: 2000 }

/** What is known after these messages: a process, the moment in ms, and whether it yields. */
const after = (...heard: ReadonlyArray<readonly [run: string, atMillis: number, yields?: boolean]>) => {
  let known: MemberRun | undefined
  for (const [run, atMillis, yields = false] of heard) known = hearRun(known, { run, yields }, atMillis, timing)
  if (known === undefined) throw new Error("nobody was heard")
  return known
}

const left = (known: MemberRun) => predecessorLeftMillis(known, "3", 2000, timing)

describe("the processes of a member", () => {
  it("a restarted one speaks for the member once the one before is over, and nobody calls it a double", () => {
    const early = after(["1", 0], ["2", 300], ["2", 5100])
    assert.strictEqual(early.run, "1")
    assert.isUndefined(twoRuns(early, timing))
    const late = after(["1", 0], ["2", 300], ["2", 5200])
    assert.strictEqual(late.run, "2")
    assert.isTrue(votes(late, 5200, timing))
  })

  it("the elder speaks, and neither votes while both would", () => {
    const known = after(["1", 0], ["2", 300], ["1", 1000], ["2", 1300], ["1", 2400], ["2", 2500])
    assert.strictEqual(known.run, "1")
    assert.isFalse(votes(known, 2500, timing))
    assert.deepStrictEqual(twoRuns(known, timing), ["1", "2"])
    assert.deepStrictEqual(
      ["1", "2"].map((run) => rivalOf(known, run, timing)),
      ["2", "1"]
    )
  })

  it("the elder votes again once the younger has yielded for as long as its votes may last", () => {
    const known = after(["1", 0], ["2", 300], ["1", 3000], ["2", 3000, true], ["1", 5400], ["2", 5400, true])
    assert.isFalse(votes(known, 5499, timing))
    assert.isTrue(votes(known, 5500, timing))
  })

  it("an elder that comes back speaks again, and votes when the younger's votes are over", () => {
    const known = after(["1", 0], ["2", 6000], ["2", 10_000], ["1", 11_000])
    assert.strictEqual(known.run, "1")
    assert.isFalse(votes(known, 15_199, timing))
    assert.isTrue(votes(known, 15_200, timing))
  })

  it("a predecessor is over at a known moment; a process that is heard beside the new one is not", () => {
    assert.strictEqual(left(after(["1", 0], ["3", 300], ["3", 2000])), 3200)
    assert.isUndefined(left(after(["1", 0], ["3", 300], ["1", 1000], ["3", 2000])))
    assert.isUndefined(left(after(["3", 0], ["1", 1000], ["3", 2000])))
    assert.isUndefined(left(after(["1", 0], ["2", 300], ["3", 2000])))
    assert.isUndefined(left(after(["3", 2000])))
  })

  it("names sort by their start", () => {
    const names = [runName(1, 0.9), runName(36, 0), runName(1_800_000_000_000, 0.5)]
    assert.deepStrictEqual(names.toSorted(), names)
    assert.isTrue(names.every((name) => /^[0-9a-z]{17}$/.test(name)))
  })
})
