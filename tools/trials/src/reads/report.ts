/** What a trial of reads found, the promises that it must keep, and its tables. */
import { markdownTable, seconds } from "../harness/table.ts"
import type { Verdict } from "./judge.ts"

/** Reads that the gate must have served for each fault, for "none was too old" to mean something. */
export const servedPerFault = 3000

/** A read that takes longer has waited for something. */
export const delayedMillis = 250

/** One engine's trial. */
export interface ReadsReport {
  readonly engine: string
  readonly writes: number
  /** The gate comes first. */
  readonly ways: ReadonlyArray<
    Verdict & { readonly name: string; readonly boundMillis: number; readonly isPromised: boolean }
  >
  /** The oldest plain local read during each fault, which shows that the fault had an effect. */
  readonly faults: ReadonlyArray<{ readonly name: string; readonly plainWorstMillis: number }>
  /** The reads that began during a fault which they must outlast. */
  readonly outlasted: ReadonlyArray<{
    readonly fault: string
    readonly name: string
    readonly asked: number
    readonly failed: number
    /** Reads that took longer than `delayedMillis`. */
    readonly delayed: number
    readonly slowestMillis: number
  }>
  /** Of the gate's reads before the first fault, 0 to 1. */
  readonly calmLocalShare: number
}

/** The promises that the trial broke, one sentence each. */
export const brokenPromises = ({ calmLocalShare, faults, outlasted, ways }: ReadsReport): ReadonlyArray<string> => {
  const servedMin = servedPerFault * faults.length
  const promised = ways.filter(({ isPromised }) => isPromised)
  const checks: ReadonlyArray<readonly [boolean, string]> = [
    ...promised.flatMap(({ name, olderThanClaimed, served, tooOld }) => [
      [served > 0, `${name} served no read`] as const,
      [tooOld === 0, `${name} served ${tooOld} reads that were older than its bound`] as const,
      [olderThanClaimed === 0, `${name} served ${olderThanClaimed} reads that were older than their age`] as const
    ]),
    ...outlasted.map(
      ({ asked, failed, fault, name, slowestMillis }) =>
        [
          asked > 0 && failed === 0 && slowestMillis < 1500,
          `${name} failed or took 1.5 s while the far node was ${fault}`
        ] as const
    ),
    [(ways[0]?.served ?? 0) >= servedMin, `the gate served fewer than ${servedMin} reads`],
    [ways.some(({ isPromised, tooOld }) => !isPromised && tooOld > 0), "the faults made no read too old"],
    [calmLocalShare >= 0.99, "in calm, less than 99 % of the reads were local"]
  ]
  return checks.flatMap(([holds, sentence]) => (holds ? [] : [sentence]))
}

const millis = (value: number): string => `${Number(value.toPrecision(3))} ms`

/** The report as Markdown. */
export const describeReport = ({ calmLocalShare, engine, faults, outlasted, ways, writes }: ReadsReport): string =>
  [
    markdownTable(
      [engine, "bound", "asked", "served", "too old", "oldest"],
      ways.map((way) => [
        way.name,
        seconds(way.boundMillis),
        ...[way.asked, way.served, way.tooOld].map(String),
        seconds(way.worstMillis)
      ])
    ),
    "",
    markdownTable(
      ["the far node is", "way to read", "asked", "failed", `over ${delayedMillis} ms`, "slowest"],
      outlasted.map((row) => [
        row.fault,
        row.name,
        ...[row.asked, row.failed, row.delayed].map(String),
        millis(row.slowestMillis)
      ])
    ),
    "",
    `${writes} writes. In calm, ${(100 * calmLocalShare).toFixed(2)} % of the gate's reads were local.`,
    `Oldest plain local read: ${faults.map(({ name, plainWorstMillis }) => `${name} ${seconds(plainWorstMillis)}`).join(", ")}.`,
    ""
  ].join("\n")
