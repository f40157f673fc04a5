/**
 * Messages from a writer at one process to readers at two others, beside Socket.IO, Effect's cluster and a direct
 * WebSocket; then forwarded HTTP requests, and 10,000 open streams.
 */
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import { forkProgram } from "../harness/forkProgram.ts"
import type { ManyOrder, ManySettings, Strain } from "./manyStreamsProcess.ts"
import { httpClients, type HttpRow, measureHttp } from "./measureHttp.ts"
import { startSystem } from "./startSystem.ts"
import { now } from "./StreamSystem.ts"
import { streamSystems, type SystemName } from "./streamSystems.ts"

/** The medians of one system's rounds. */
export interface StreamsRow {
  readonly system: SystemName
  readonly perSecond: number
  readonly p99Millis: number
}

/** Many open streams, and a SIGTERM to one of their two owners. */
export interface ManyReport {
  readonly openMillis: number
  readonly flowingAgainMillis: number
  /** The reader and the owner that stays: before the streams, and once that owner has them all. */
  readonly ends: ReadonlyArray<{ readonly role: string; readonly before: Strain; readonly after: Strain }>
}

/** What the benchmark measures. */
export interface StreamsReport {
  readonly rows: ReadonlyArray<StreamsRow>
  readonly http: ReadonlyArray<HttpRow>
  readonly many: ManyReport | undefined
  readonly broken: ReadonlyArray<string>
}

const flood = { messages: 40_000 }
const paced = { messages: 4000, perSecond: 2000 }
const manyStreams = 10_000
/** Each of the many streams has one item in this time. */
const itemMillis = 1000
/** Leases are renewed this often, so a shorter stall makes no renewal miss its turn. */
const renewalMillis = 1000

/** The systems take turns within each round, so that a change in the machine's load hits all alike. */
const measureSystems = Effect.fnUntraced(function* (systems: ReadonlyArray<SystemName>, rounds: number) {
  const started = yield* Effect.forEach(systems, startSystem)
  const medians = Effect.fnUntraced(function* (round: typeof flood, figure: "perSecond" | "p99Millis") {
    // The first round warms up.
    const [, ...all] = yield* Effect.replicateEffect(
      Effect.forEach(started, (measure) => measure(round)),
      rounds + 1
    )
    return (index: number) =>
      percentile(
        all.flatMap((results) => results[index]?.[figure] ?? []),
        0.5
      )
  })
  const perSecond = yield* medians(flood, "perSecond")
  const p99Millis = yield* medians(paced, "p99Millis")
  return systems.map((system, index) => ({
    system,
    perSecond: perSecond(index),
    p99Millis: p99Millis(index)
  }))
}, Effect.scoped)

const measureMany = Effect.gen(function* () {
  const folder = yield* tempDirectory("streams")
  const start = (self: string) =>
    forkProgram<ManyOrder>(new URL("manyStreamsProcess.ts", import.meta.url), {
      self,
      folder
    } satisfies ManySettings)
  const [reader, staying, stopping] = yield* Effect.all([start("reader"), start("a"), start("b")], {
    concurrency: 3
  })
  const strainOf = ({ ask }: typeof reader) => ask<Strain>({ _tag: "Strain" })
  const strains = Effect.all({ reader: strainOf(reader), owner: strainOf(staying) })
  const millisOf = (order: ManyOrder) =>
    Effect.suspend(() => {
      const began = now()
      return Effect.map(reader.ask(order), () => now() - began)
    })
  const before = yield* strains
  const openMillis = yield* millisOf({ _tag: "Open", streams: manyStreams, owners: ["a", "b"] })
  yield* Effect.sleep("3 seconds")
  stopping.child.kill("SIGTERM")
  const flowingAgainMillis = yield* millisOf({ _tag: "Await", owners: ["a"] })
  const after = yield* strains
  const ends = (["reader", "owner"] as const).map((role) => ({
    role,
    before: before[role],
    after: after[role]
  }))
  return { openMillis, flowingAgainMillis, ends }
}).pipe(Effect.scoped)

/**
 * Measures the systems whose names contain one of `systems`, or all. The scenarios `http` and `many` run only those
 * parts.
 */
export const streamsBenchmark = async (options: {
  readonly rounds: number
  readonly scenarios: ReadonlyArray<string>
  readonly systems: ReadonlyArray<string>
}): Promise<StreamsReport> => {
  const all = Object.keys(streamSystems) as Array<SystemName>
  const systems = all.filter(
    (name) => options.systems.length === 0 || options.systems.some((part) => name.includes(part))
  )
  if (systems.length === 0) throw new CommandError(`a system is a part of one of these names: ${all.join("; ")}`)
  const { rounds, scenarios } = options
  if (scenarios.some((name) => name !== "http" && name !== "many"))
    throw new CommandError("the scenarios are http and many")
  const runs = (scenario: string) => scenarios.length === 0 || scenarios.includes(scenario)
  const rows = scenarios.length > 0 ? [] : await Effect.runPromise(measureSystems(systems, rounds))
  const measuringHttp = Effect.scoped(Effect.flatMap(tempDirectory("streams"), (folder) => measureHttp(folder, rounds)))
  const http = runs("http") ? await Effect.runPromise(measuringHttp) : []
  const many = runs("many") ? await Effect.runPromise(measureMany) : undefined
  return {
    rows,
    http,
    many,
    broken: [...behindPeers(rows), ...(many === undefined ? [] : brokenByMany(many))]
  }
}

const behindPeers = (rows: ReadonlyArray<StreamsRow>): ReadonlyArray<string> => {
  const ours = rows.find(({ system }) => system === "Coterie, sealed")
  if (ours === undefined) return []
  return rows.flatMap(({ p99Millis, perSecond, system }) => {
    if (system.startsWith("Coterie")) return []
    if (system === "direct WebSocket")
      return ours.perSecond < perSecond / 2 ? [`less than half the messages of a ${system}`] : []
    return [
      ...(ours.perSecond < perSecond ? [`fewer messages than ${system}`] : []),
      ...(ours.p99Millis > p99Millis ? [`a higher p99 than ${system}`] : [])
    ]
  })
}

const brokenByMany = ({ ends, flowingAgainMillis, openMillis }: ManyReport): ReadonlyArray<string> => [
  ...(flowingAgainMillis > itemMillis + openMillis
    ? [
        `streams flowed again only ${whole(flowingAgainMillis)} ms after SIGTERM; opening all of them took ${whole(openMillis)} ms`
      ]
    : []),
  ...ends
    .filter(({ after }) => after.shardsLost > 0 || after.longestStallMillis >= renewalMillis)
    .map(({ role }) => `the ${role} renewed its leases late with ${manyStreams} streams`)
]

const whole = (value: number): string => Math.round(value).toLocaleString("en")

/** The report for people. */
export const streamsTables = ({ http, many, rows }: StreamsReport): ReadonlyArray<string> => [
  ...speedTable(["messages/s, each to two readers", `p99 at ${whole(paced.perSecond)}/s`], rows),
  ...speedTable(["forwarded requests/s", `p99 with ${httpClients} clients`], http),
  ...(many === undefined ? [] : manyTables(many))
]

const speedTable = (
  headings: ReadonlyArray<string>,
  rows: ReadonlyArray<StreamsRow | HttpRow>
): ReadonlyArray<string> =>
  rows.length === 0
    ? []
    : [
        markdownTable(
          ["system", ...headings],
          rows.map(({ p99Millis, perSecond, system }) => [system, whole(perSecond), `${p99Millis.toFixed(2)} ms`])
        )
      ]

const manyTables = (many: ManyReport): ReadonlyArray<string> => [
  `${whole(manyStreams)} streams opened in ${whole(many.openMillis)} ms. All were flowing again ${whole(many.flowingAgainMillis)} ms after a SIGTERM to one of their two owners.`,
  markdownTable(
    ["process", "shards lost", "longest stall", "heap for each stream", "memory before", "with all streams"],
    many.ends.map(({ after, before, role }) => [
      role,
      `${after.shardsLost}`,
      `${whole(after.longestStallMillis)} ms`,
      `${((after.heapBytes - before.heapBytes) / manyStreams / 1000).toFixed(1)} kB`,
      `${whole(before.residentBytes / 1e6)} MB`,
      `${whole(after.residentBytes / 1e6)} MB`
    ])
  )
]
