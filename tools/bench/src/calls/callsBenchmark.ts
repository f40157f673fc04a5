/**
 * Calls between two processes on one machine: Coterie beside plain HTTP, Effect's RPC and cluster, and a bare socket as
 * the limit.
 */
import { setTimeout as sleep } from "node:timers/promises"

import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { markdownTable, whole } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import type { Burst, Steady, Strain } from "./callProcess.ts"
import { callSystems, type SystemName } from "./callSystems.ts"
import { concurrency, startPair, startWarmPair } from "./startPair.ts"

/** The median round of one system. */
export interface CallsRow {
  readonly system: SystemName
  readonly concurrent: Steady
  readonly single: Steady
}

/** Many calls to Coterie at once. */
export interface BurstReport extends Burst {
  readonly ends: ReadonlyArray<Strain & { readonly role: string; readonly beforeBytes: number }>
}

/** What the benchmark measures. */
export interface CallsReport {
  readonly rows: ReadonlyArray<CallsRow>
  readonly burst: BurstReport
  readonly broken: ReadonlyArray<string>
}

const coterie: SystemName = "Coterie, sealed"
const http: SystemName = "`node:http` with keep-alive"
const burstCalls = 10_000
/** Leases are renewed this often, so a shorter stall makes no renewal miss its turn. */
const renewalMillis = 1000

/** The systems take turns within each round, so that a change in the machine's load hits all alike. */
const measureSteady = Effect.fnUntraced(function* (systems: ReadonlyArray<SystemName>, rounds: number, millis: number) {
  const pairs = yield* Effect.forEach(systems, (system) => startWarmPair(system, "deposit"))
  const round = (concurrency: number) =>
    Effect.forEach(pairs, ({ caller }) => caller<Steady>({ _tag: "Steady", concurrency, millis }))
  const medians = Effect.fnUntraced(function* (concurrency: number) {
    // The first round adapts the processes to this concurrency.
    const [, ...all] = yield* Effect.replicateEffect(round(concurrency), rounds + 1)
    return (index: number) =>
      all.flatMap((results) => results[index] ?? []).toSorted((a, b) => a.perSecond - b.perSecond)[
        rounds >> 1
      ] as Steady
  })
  const concurrent = yield* medians(concurrency)
  const single = yield* medians(1)
  return systems.map((system, index) => ({ system, concurrent: concurrent(index), single: single(index) }))
}, Effect.scoped)

/** In fresh processes, so that the peak of memory is that of the burst. */
const measureBurst = Effect.gen(function* () {
  const { caller, owner } = yield* startPair(coterie, "deposit")
  const strains = Effect.forEach([caller, owner], (end) => end<Strain>({ _tag: "Strain" }))
  const before = yield* strains
  // A stall is measured from the first tick after a reset, and up to the tick after it.
  const ticks = Effect.promise(() => sleep(100))
  yield* ticks
  const burst = yield* caller<Burst>({ _tag: "Burst", calls: burstCalls })
  yield* ticks
  const ends = (yield* strains).map((strain, index) =>
    Object.assign(strain, {
      role: index === 0 ? "caller" : "owner",
      beforeBytes: before[index]?.residentBytes ?? 0
    })
  )
  return { ...burst, ends }
}).pipe(Effect.scoped)

/** Measures the systems whose names contain one of `scenarios`, or all, for `seconds` in each round. */
export const callsBenchmark = async ({
  rounds,
  scenarios,
  seconds
}: {
  readonly rounds: number
  readonly seconds: number
  readonly scenarios: ReadonlyArray<string>
}): Promise<CallsReport> => {
  const all = Object.keys(callSystems) as Array<SystemName>
  const systems = all.filter((name) => scenarios.length === 0 || scenarios.some((part) => name.includes(part)))
  if (systems.length === 0) throw new CommandError(`a scenario is a part of one of these names: ${all.join("; ")}`)
  const rows = await Effect.runPromise(measureSteady(systems, rounds, 1000 * seconds))
  const burst = await Effect.runPromise(measureBurst)
  return { rows, burst, broken: [...slowerThanPromised(rows), ...kindTooSlow(rows), ...brokenByBurst(burst)] }
}

const slowerThanPromised = (rows: ReadonlyArray<CallsRow>): ReadonlyArray<string> => {
  const [ours, theirs] = [coterie, http].map((name) => rows.find(({ system }) => system === name))
  if (ours === undefined || theirs === undefined) return []
  const goals = [
    {
      what: `${concurrency} at a time`,
      ratio: ours.concurrent.perSecond / theirs.concurrent.perSecond,
      least: 4
    },
    { what: "one at a time", ratio: ours.single.perSecond / theirs.single.perSecond, least: 0.9 }
  ]
  return goals
    .filter(({ least, ratio }) => ratio < least)
    .map(({ least, ratio, what }) => `${what}: ${ratio.toFixed(2)} times the calls of plain HTTP, at least ${least}`)
}

/** Entities are a thin layer, so they keep a share of the rate of what they build on. */
const layerGoals = [
  { layer: "Coterie, `ShardKind` with entities", below: "Coterie, `ShardKind` with schemas", least: 0.7 }
] as const

const kindTooSlow = (rows: ReadonlyArray<CallsRow>): ReadonlyArray<string> => {
  const rateOf = (name: SystemName) => rows.find(({ system }) => system === name)?.concurrent.perSecond ?? NaN
  return layerGoals.flatMap(({ below, layer, least }) => {
    const share = rateOf(layer) / rateOf(below)
    return share < least ? [`${layer}: ${share.toFixed(2)} times the calls of ${below}, at least ${least}`] : []
  })
}

const brokenByBurst = ({ ends, failed }: BurstReport): ReadonlyArray<string> => [
  ...(failed === 0 ? [] : [`${failed} of ${burstCalls} calls at once failed`]),
  ...ends
    .filter(({ longestStallMillis, shardsLost }) => shardsLost > 0 || longestStallMillis >= renewalMillis)
    .map(({ role }) => `the ${role} renewed its leases late during ${burstCalls} calls at once`)
]

const megabytes = (bytes: number): string => `${whole(bytes / 1e6)} MB`

/** The report for people. */
export const callsTables = ({ burst, rows }: CallsReport): ReadonlyArray<string> => [
  markdownTable(
    ["system", `calls/s, ${concurrency} at a time`, "p99", "calls/s, one at a time", "median", "p99"],
    rows.map(({ concurrent, single, system }) => [
      system,
      whole(concurrent.perSecond),
      `${(concurrent.p99Micros / 1000).toFixed(1)} ms`,
      whole(single.perSecond),
      `${whole(single.medianMicros)} µs`,
      `${whole(single.p99Micros)} µs`
    ])
  ),
  `${whole(burstCalls)} calls at once took ${whole(burst.millis)} ms, and ${burst.failed} failed.`,
  markdownTable(
    ["process", "shards lost", "longest stall", "memory before", "at its peak"],
    burst.ends.map(({ beforeBytes, longestStallMillis, peakBytes, role, shardsLost }) => [
      role,
      `${shardsLost}`,
      `${whole(longestStallMillis)} ms`,
      megabytes(beforeBytes),
      megabytes(peakBytes)
    ])
  )
]
