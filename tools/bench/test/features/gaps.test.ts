import { assert, describe, it } from "@effect/vitest"

import { brokenRows, gapRows, gapTable } from "../../src/features/gaps.ts"

const measured = (scenario, ourSamples, peerSamples) => ({
  scenario,
  through: "Effect",
  task: "a task",
  peer: "a peer",
  ourSamples,
  peerSamples
})

describe("the table of gaps", () => {
  it("compares the medians of the rounds, at both sizes", () => {
    const [row] = gapRows([
      measured(
        "calls",
        [
          [30, 900, 20],
          [240, 250, 1]
        ],
        [
          [10, 5, 11],
          [40, 40, 40]
        ]
      )
    ])
    assert.include(row, { cost: 30, peerCost: 10, gap: 3, largeGap: 6, growth: 8, peerGrowth: 4 })
  })

  it("gives no growth to a task without a size", () => {
    const rows = gapRows([measured("help", [[30]], [[10]])])
    assert.include(rows[0], { gap: 3, largeGap: undefined, growth: undefined })
    assert.deepStrictEqual(brokenRows(rows), [])
  })

  it("puts failed rows first and without figures, and then the widest gap", () => {
    const rows = gapRows([
      measured("ahead", [[100]], [[200]]),
      measured("behind", [[9]], [[1]]),
      { ...measured("broken", [[1]], [[5]]), failure: "a wrong reply" },
      measured("level", [[7]], [[7]])
    ])
    assert.deepStrictEqual(
      rows.map(({ gap, scenario }) => [scenario, gap]),
      [
        ["broken", undefined],
        ["behind", 9],
        ["level", 1],
        ["ahead", 0.5]
      ]
    )
    assert.match(gapTable(rows), /broken .* failed/)
    assert.deepStrictEqual(brokenRows(rows), ["broken (Effect) failed: a wrong reply"])
  })

  it("allows a growth of twelve, and more only as far as the peer grows", () => {
    const rows = gapRows([
      measured("linear", [[1], [12]], [[1], [1]]),
      measured("quadratic job", [[1], [90]], [[1], [100]]),
      measured("quadratic code", [[1], [90]], [[1], [10]])
    ])
    assert.deepStrictEqual(brokenRows(rows), [
      "quadratic code (Effect): ten times the input cost 90.0 times as much; the target is 12"
    ])
  })
})
