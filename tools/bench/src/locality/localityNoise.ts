/** Ten hours of measurements with noise: whether a policy that found its place ever leaves it again. */
import { seededRandom } from "@coterie/tools-wan/hub/seededRandom"

import { runTenHours } from "./localityGroup.ts"
import { allSets, type Regions, randomSets } from "./localityRegions.ts"
import { groupOf } from "./localitySweep.ts"

/** The noise runs over groups of one size. */
export interface NoiseRow {
  readonly voters: number
  readonly runs: number
  /** Runs with at most one transfer. */
  readonly steady: number
  readonly mostTransfers: number
  readonly endMeanMillis: number
  readonly optimumMeanMillis: number
  /** Transfers of `nearestPeer` on the same noise, mean and most. */
  readonly nearestPeerMean: number
  readonly nearestPeerMost: number
}

/** 120 random sets of each size, or with `full` all of them; one random start each. */
export const localityNoise = (regions: Regions, full: boolean): ReadonlyArray<NoiseRow> =>
  [3, 5].map((voters) => {
    const random = seededRandom(voters)
    const count = regions.names.length
    const sets = full ? allSets(count, voters) : randomSets(count, voters, 120, random)
    return noiseRow(regions, sets, voters, random)
  })

const noiseRow = (
  regions: Regions,
  sets: ReadonlyArray<ReadonlyArray<number>>,
  voters: number,
  random: () => number
): NoiseRow => {
  let steady = 0
  let mostTransfers = 0
  let end = 0
  let optimum = 0
  let nearestPeerSum = 0
  let nearestPeerMost = 0
  for (const set of sets) {
    const group = groupOf(regions, set)
    const start = Math.floor(random() * voters)
    const probe = (from: number, to: number) => roundValue(group.rttMillis[from]?.[to] ?? Number.NaN, random)
    const run = runTenHours(group.ids, start, probe, "quorumLatency")
    steady += run.transfers <= 1 ? 1 : 0
    mostTransfers = Math.max(mostTransfers, run.transfers)
    end += group.costs[run.leader] ?? Number.NaN
    optimum += Math.min(...group.costs)
    const nearest = runTenHours(group.ids, start, probe, "nearestPeer")
    nearestPeerSum += nearest.transfers
    nearestPeerMost = Math.max(nearestPeerMost, nearest.transfers)
  }
  return {
    voters,
    runs: sets.length,
    steady: steady / sets.length,
    mostTransfers,
    endMeanMillis: end / sets.length,
    optimumMeanMillis: optimum / sets.length,
    nearestPeerMean: nearestPeerSum / sets.length,
    nearestPeerMost
  }
}

/** The fastest of three probes. */
const roundValue = (rtt: number, random: () => number): number =>
  Math.min(sample(rtt, random), sample(rtt, random), sample(rtt, random))

/**
 * 2 % of noise on the path, half a millisecond of jitter, and in one sample of twenty a queue of 80 ms; the last two
 * exponential.
 */
const sample = (rtt: number, random: () => number): number => {
  const gaussian = Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random())
  const queue = random() < 0.05 ? exponential(80, random) : 0
  return Math.max(0, rtt * (1 + 0.02 * gaussian)) + exponential(0.5, random) + queue
}

const exponential = (mean: number, random: () => number): number => -mean * Math.log(1 - random())
