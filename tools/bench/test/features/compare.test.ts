import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { compare } from "../../src/features/compare.ts"

const comparisonOf = (ours, sample) => ({ task: "a task", size: 2, ours, peer: { name: "a peer", sample } })
const bySeed = ({ seed, size }) => Effect.succeed(1000 * size + seed)

it.effect("gives all sides the same fresh inputs in each round, and leaves out the warm-up", () =>
  Effect.gen(function* () {
    const [row] = yield* compare("calls", comparisonOf({ Effect: bySeed }, bySeed), { rounds: 2, seed: 10 })
    assert.deepStrictEqual(row.ourSamples, [
      [2012, 2014],
      [20_013, 20_015]
    ])
    assert.deepStrictEqual(row.peerSamples, row.ourSamples)
  })
)

it.effect("fails only the row of the interface that has failed, even in the warm-up", () =>
  Effect.gen(function* () {
    const once = (input) => (input.seed === 10 ? Effect.die(new Error("a wrong reply")) : bySeed(input))
    const rows = yield* compare("calls", comparisonOf({ async: once, Effect: bySeed }, bySeed), { rounds: 1, seed: 10 })
    assert.deepStrictEqual(
      rows.map(({ failure }) => failure),
      ["async with N = 2: Error: a wrong reply", undefined]
    )
  })
)
