/** Turns samples into the table of gaps. */
import { markdownTable } from "@coterie/tools-trials/harness/table"

import { median } from "../harness/median.ts"

/** The costs of all rounds in µs, at the usual size and then at ten times that. */
type Samples = ReadonlyArray<ReadonlyArray<number>>

/** The samples of one interface and its peer. */
export interface Measured {
  readonly scenario: string
  readonly through: string
  readonly task: string
  readonly size?: number | undefined
  readonly peer: string
  readonly ourSamples: Samples
  readonly peerSamples: Samples
  /** Why a sample failed. The row then has no figures. */
  readonly failure?: string | undefined
}

/** Costs are medians in µs at the usual size. A gap is our cost divided by the peer's. */
export interface GapRow extends Measured {
  readonly cost?: number | undefined
  readonly peerCost?: number | undefined
  readonly gap?: number | undefined
  /** The gap at ten times the size. */
  readonly largeGap?: number | undefined
  /** The factor by which the cost rises for ten times the size. */
  readonly growth?: number | undefined
  readonly peerGrowth?: number | undefined
}

const growthMax = 12

const ratio = (one: number | undefined, other: number | undefined): number | undefined =>
  one === undefined || other === undefined ? undefined : one / other

const withGaps = (measured: Measured): GapRow => {
  if (measured.failure !== undefined) return measured
  const [cost, large] = measured.ourSamples.map(median)
  const [peerCost, peerLarge] = measured.peerSamples.map(median)
  return {
    ...measured,
    cost,
    peerCost,
    gap: ratio(cost, peerCost),
    largeGap: ratio(large, peerLarge),
    growth: ratio(large, cost),
    peerGrowth: ratio(peerLarge, peerCost)
  }
}

/** The failed rows come first, and then the widest gaps. */
export const gapRows = (measured: ReadonlyArray<Measured>): ReadonlyArray<GapRow> =>
  measured.map(withGaps).toSorted(({ gap: one = Number.MAX_VALUE }, { gap: other = Number.MAX_VALUE }) => other - one)

/** A row may not fail. It may grow by more than `growthMax` only as far as its peer does. */
export const brokenRows = (rows: ReadonlyArray<GapRow>): ReadonlyArray<string> =>
  rows.flatMap(({ failure, growth = 0, peerGrowth = 0, scenario, through }) => {
    const row = `${scenario} (${through})`
    if (failure !== undefined) return [`${row} failed: ${failure}`]
    if (growth <= Math.max(growthMax, peerGrowth)) return []
    return [`${row}: ten times the input cost ${growth.toFixed(1)} times as much; the target is ${growthMax}`]
  })

const rounded = (value: number | undefined): string =>
  value?.toLocaleString("en", { maximumSignificantDigits: value < 1 ? 2 : 3 }) ?? ""

const duration = (micros: number | undefined): string => {
  if (micros === undefined) return "failed"
  return micros < 1000 ? `${rounded(micros)} µs` : `${rounded(micros / 1000)} ms`
}

export const gapTable = (rows: ReadonlyArray<GapRow>): string =>
  markdownTable(
    [
      "scenario",
      "through",
      "task",
      "N",
      "cost",
      "peer or baseline",
      "its cost",
      "gap",
      "gap at 10 N",
      "growth",
      "its growth"
    ],
    rows.map((row) => [
      row.scenario,
      row.through,
      row.task,
      rounded(row.size),
      duration(row.cost),
      row.peer,
      duration(row.peerCost),
      ...[row.gap, row.largeGap, row.growth, row.peerGrowth].map(rounded)
    ])
  )
