/** Shards beside Effect's own cluster: how soon they run elsewhere when a process goes. */
import { chosenBy } from "@coterie/tools-trials/harness/commandLine"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import type { ShardProcesses } from "./ShardProcesses.ts"
import { type ShardSystem, shardSystems } from "./systems.ts"
import { timeSaves, watchedPrograms } from "./watchBenchmark.ts"

/** Departures of one kind in one system. */
export interface DepartureRow {
  readonly what: string
  readonly system: string
  /** Undefined for a program of the manual. */
  readonly shards: number | undefined
  readonly medianMillis: number
  readonly longestMillis: number
  /** What the manual promises for the median; undefined for another system. */
  readonly targetMillis: number | undefined
}

/** What the benchmark measures. */
export interface ShardsReport {
  readonly departures: ReadonlyArray<DepartureRow>
  readonly broken: ReadonlyArray<string>
}

/** The default lease, with which the hosts run. */
const leaseMillis = 4000

interface Kind {
  /** Its name for `--scenario`. */
  readonly id: string
  readonly what: string
  readonly coordinates: boolean
  /** Whether each process has a machine of its own, so that only its restart can prove its death. */
  readonly areApart: boolean
  readonly time: (processes: ShardProcesses, name: string) => Promise<number>
  readonly targetMillis: number
}

const kill: Kind["time"] = (processes, name) => processes.departure(name, "SIGKILL")

const kinds: ReadonlyArray<Kind> = [false, true].flatMap((coordinates) => {
  const kind = (id: string, what: string, rest: Omit<Kind, "coordinates" | "id" | "what">): Kind =>
    coordinates
      ? { id: `${id}-coordinator`, what: `${what}, coordinator's process`, coordinates, ...rest }
      : { id, what, coordinates, ...rest }
  return [
    kind("stop", "SIGTERM", {
      areApart: false,
      time: (processes, name) => processes.departure(name, "SIGTERM"),
      targetMillis: 1000
    }),
    kind("kill", "`kill -9` beside other processes", { areApart: false, time: kill, targetMillis: 1000 }),
    kind("restart", "`kill -9`, from when its restart has loaded", {
      areApart: true,
      time: (processes, name) => processes.restart(name),
      targetMillis: 1000
    }),
    // The manual promises two leases, and three for the coordinator; the target allows a quarter more.
    kind("machine", "the loss of its machine", {
      areApart: true,
      time: kill,
      targetMillis: (coordinates ? 3.25 : 2.25) * leaseMillis
    })
  ]
})

/**
 * Each departure gets a new cluster. Restarts in turn would look like a rollout, which leaves the shards uneven for two
 * minutes.
 */
const timeDeparture = Effect.fnUntraced(function* (system: ShardSystem, shards: number, kind: Kind) {
  const processes = yield* system.start(shards, kind.areApart)
  yield* Effect.promise(() => processes.settled())
  return yield* Effect.promise(() => kind.time(processes, processes.find(kind.coordinates)))
}, Effect.scoped)

const summary = (times: ReadonlyArray<number>) => ({
  medianMillis: percentile(times, 0.5),
  longestMillis: Math.max(...times)
})

const departures = (system: ShardSystem, chosen: ReadonlyArray<Kind>, shards: number, rounds: number) =>
  Effect.forEach(
    // Effect's cluster has no coordinator, and no use for machines.
    chosen.filter((kind) => system.coordinates || !(kind.coordinates || kind.areApart)),
    (kind) =>
      Effect.map(Effect.replicateEffect(timeDeparture(system, shards, kind), rounds), (times): DepartureRow => ({
        what: kind.what,
        system: system.name,
        shards,
        ...summary(times),
        targetMillis: system.coordinates ? kind.targetMillis : undefined
      }))
  )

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
  const wanted = chosenBy("scenario", scenarios, [...kinds, ...watchedPrograms], ({ id }) => id)
  const chosenKinds = kinds.filter((kind) => wanted.includes(kind))
  const rows: Array<DepartureRow> = []
  const add = (row: DepartureRow): void => {
    say(`${titleOf(row)}: ${row.longestMillis.toFixed(0)} ms at most`)
    rows.push(row)
  }
  for (const shards of sizes)
    for (const system of chosen)
      for (const row of await Effect.runPromise(departures(system, chosenKinds, shards, rounds))) add(row)
  for (const program of watchedPrograms.filter((one) => wanted.includes(one))) {
    const times = await Effect.runPromise(timeSaves(program, rounds))
    add({ what: program.what, system: "Coterie", shards: undefined, ...summary(times), targetMillis: 1000 })
  }
  return { departures: rows, broken: rows.flatMap(lateDeparture) }
}

const titleOf = ({ shards, system, what }: DepartureRow): string =>
  `${system}${shards === undefined ? "" : `, ${shards} shards`}, ${what}`

const lateDeparture = (row: DepartureRow): ReadonlyArray<string> =>
  row.medianMillis <= (row.targetMillis ?? Infinity)
    ? []
    : [`${titleOf(row)} took ${row.medianMillis.toFixed(0)} ms; the target is ${row.targetMillis?.toFixed(0)} ms`]

/** The report for people. */
export const shardsTables = ({ departures: rows }: ShardsReport): ReadonlyArray<string> => [
  markdownTable(
    ["every shard runs again after", "system", "shards", "median", "longest"],
    rows.map(({ longestMillis, medianMillis, shards, system, what }) => [
      what,
      system,
      `${shards ?? ""}`,
      `${(medianMillis / 1000).toFixed(2)} s`,
      `${(longestMillis / 1000).toFixed(2)} s`
    ])
  )
]
