/** Shards beside Effect's own cluster: how soon they run elsewhere when a process goes. */
import { chosenBy } from "@coterie/tools-trials/harness/commandLine"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import type { Departure } from "./ShardProcesses.ts"
import { type ShardSystem, shardSystems } from "./systems.ts"

/** Departures of one kind in one system. */
export interface DepartureRow {
  readonly what: string
  readonly system: string
  readonly shards: number
  readonly medianMillis: number
  readonly longestMillis: number
}

/** What the benchmark measures. */
export interface ShardsReport {
  readonly departures: ReadonlyArray<DepartureRow>
  readonly broken: ReadonlyArray<string>
}

const kinds: ReadonlyArray<{
  /** Its name for `--scenario`. */
  readonly id: string
  readonly what: string
  readonly coordinates: boolean
  readonly signal: Departure
}> = [
  { id: "stop", what: "SIGTERM", coordinates: false, signal: "SIGTERM" },
  { id: "kill", what: "`kill -9`", coordinates: false, signal: "SIGKILL" },
  { id: "stop-coordinator", what: "SIGTERM, coordinator's process", coordinates: true, signal: "SIGTERM" },
  { id: "kill-coordinator", what: "`kill -9`, coordinator's process", coordinates: true, signal: "SIGKILL" }
]

/**
 * Each departure gets a new cluster. Restarts in turn would look like a rollout, which leaves the shards uneven for two
 * minutes.
 */
const timeDeparture = Effect.fnUntraced(function* (
  system: ShardSystem,
  shards: number,
  coordinates: boolean,
  signal: Departure
) {
  const processes = yield* system.start(shards)
  yield* Effect.promise(() => processes.settled())
  return yield* Effect.promise(() => processes.departure(processes.find(coordinates), signal))
}, Effect.scoped)

const departures = Effect.fnUntraced(function* (
  system: ShardSystem,
  chosen: typeof kinds,
  shards: number,
  rounds: number
) {
  const rows: Array<DepartureRow> = []
  // Effect's cluster has no coordinator.
  for (const { coordinates, signal, what } of chosen.filter((kind) => system.coordinates || !kind.coordinates)) {
    const times = yield* Effect.replicateEffect(timeDeparture(system, shards, coordinates, signal), rounds)
    rows.push({
      what,
      system: system.name,
      shards,
      medianMillis: percentile(times, 0.5),
      longestMillis: Math.max(...times)
    })
  }
  return rows
})

interface ShardsOptions {
  readonly rounds: number
  /** The numbers of shards to measure. */
  readonly sizes: ReadonlyArray<number>
  /** None for all, in both lists. */
  readonly scenarios: ReadonlyArray<string>
  readonly systems: ReadonlyArray<string>
}

/** Measures each chosen system with each number of shards. */
export const shardsBenchmark = async (
  { rounds, scenarios, sizes, systems }: ShardsOptions,
  say: (line: string) => void
): Promise<ShardsReport> => {
  const chosen = chosenBy("system", systems, shardSystems, ({ id }) => id)
  const chosenKinds = chosenBy("scenario", scenarios, kinds, ({ id }) => id)
  const rows: Array<DepartureRow> = []
  for (const shards of sizes) {
    for (const system of chosen) {
      const found = await Effect.runPromise(departures(system, chosenKinds, shards, rounds))
      for (const { longestMillis, what } of found)
        say(`${system.name}, ${shards} shards, ${what}: ${longestMillis.toFixed(0)} ms at most`)
      rows.push(...found)
    }
  }
  return { departures: rows, broken: rows.flatMap(lateDeparture) }
}

/** The default lease, with which the hosts run. */
const leaseMillis = 4000

const lateDeparture = ({ medianMillis, shards, system, what }: DepartureRow): ReadonlyArray<string> => {
  // The manual promises two leases, and three for the coordinator; each target allows a quarter more.
  const leasesMax = 0.25 + (what.startsWith("SIGTERM") ? 0 : what.includes("coordinator") ? 3 : 2)
  const leases = medianMillis / leaseMillis
  return system !== "Coterie" || leases <= leasesMax
    ? []
    : [`${what} with ${shards} shards took ${leases.toFixed(2)} leases; the target is ${leasesMax}`]
}

/** The report for people. */
export const shardsTables = ({ departures: rows }: ShardsReport): ReadonlyArray<string> => [
  markdownTable(
    ["every shard runs elsewhere after", "system", "shards", "median", "longest"],
    rows.map(({ longestMillis, medianMillis, shards, system, what }) => [
      what,
      system,
      `${shards}`,
      `${(medianMillis / 1000).toFixed(2)} s`,
      `${(longestMillis / 1000).toFixed(2)} s`
    ])
  )
]
