import { Cause, Effect, Exit } from "effect"

import { type Comparison, type Sample, sizesOf } from "./Comparison.ts"
import type { Measured } from "./gaps.ts"

export interface Rounds {
  readonly rounds: number
  readonly seed: number
}

const sampleTimeout = "2 minutes"

/** The first line of a failure. */
export const failureOf = (cause: Cause.Cause<unknown>): string => Cause.pretty(cause).split("\n")[0] ?? ""

const startSeries = (name: string, sample: Sample, sizes: ReadonlyArray<number>) => ({
  name,
  sample,
  samples: sizes.map((): Array<number> => []),
  failure: undefined as string | undefined
})

/**
 * Runs a comparison. All sides take turns within each round, so that a change in the machine's load hits them alike.
 * Round 0 only warms up. A side that has failed is not run again.
 */
export const compare = Effect.fnUntraced(function* (
  scenario: string,
  comparison: Comparison,
  { rounds, seed }: Rounds
) {
  const { size, task } = comparison
  const sizes = sizesOf(size)
  const ours = Object.entries(comparison.ours).map(([through, sample]) => startSeries(through, sample, sizes))
  const peer = startSeries(comparison.peer.name, comparison.peer.sample, sizes)
  for (let round = 0; round <= rounds; round++)
    for (const [index, size] of sizes.entries())
      for (const side of [...ours, peer].filter(({ failure }) => failure === undefined)) {
        const input = { seed: seed + round * sizes.length + index, size }
        const exit = yield* Effect.suspend(() => side.sample(input)).pipe(
          Effect.scoped,
          Effect.timeout(sampleTimeout),
          Effect.exit
        )
        if (Exit.isFailure(exit)) side.failure = `${side.name} with N = ${size}: ${failureOf(exit.cause)}`
        else if (round > 0) side.samples[index]?.push(exit.value)
      }
  return ours.map(({ failure = peer.failure, name, samples }): Measured => ({
    scenario,
    through: name,
    task,
    size,
    peer: peer.name,
    ourSamples: samples,
    peerSamples: peer.samples,
    failure
  }))
})
