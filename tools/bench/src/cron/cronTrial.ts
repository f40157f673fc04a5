/** Three replicas and three scheduled jobs, through a rolling deploy, crashes and a late clock. */
import type { ChildProcess } from "node:child_process"
import { join } from "node:path"

import { startEtcdCluster, startPostgres, startRedisSetup } from "@coterie/tools-engines"
import { scopedChild } from "@coterie/tools-trials/harness/children"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { waitFor } from "@coterie/tools-trials/harness/waiting"
import { Effect, Fiber, Semaphore } from "effect"
import { build } from "rolldown"

import { countRoundTrips } from "./countRoundTrips.ts"
import type { ReplicaOptions } from "./cronReplica.ts"
import type { CronSystem } from "./cronSystems.ts"
import { type CronEvent, type CronLine, judgeCron, type JudgedTick } from "./judgeCron.ts"

const stores = {
  Redis: Effect.map(startRedisSetup({ engine: "redis", topology: "single" }), ({ url }) => url),
  PostgreSQL: Effect.map(startPostgres(), ({ url }) => url),
  etcd: Effect.map(startEtcdCluster({ nodes: 1 }), ({ nodes: [node] }) => `etcd:${node?.url}`)
}

/** A system on a store of its own. */
export type CronSetup = readonly [system: CronSystem, store: keyof typeof stores]

const allSetups: ReadonlyArray<CronSetup> = [
  ["Coterie", "Redis"],
  ["Coterie", "PostgreSQL"],
  ["Coterie", "etcd"],
  ["redlock, released after the job", "Redis"],
  ["redlock, kept for half a period", "Redis"],
  ["BullMQ", "Redis"]
]

const leaseMillis = 10_000
const releases = { old: ["report", "long"], new: ["report", "long", "invoice"] }

/** Inside the workspace, where the replicas find their packages. */
const folder = join(import.meta.dirname, "../../.cache/cron")

const bundleReplica = Effect.promise(() =>
  build({
    input: join(import.meta.dirname, "cronReplica.ts"),
    platform: "node",
    external: ["bullmq", "pg"],
    tsconfig: false,
    resolve: { conditionNames: ["@coterie/source", "node", "default"] },
    output: { dir: folder, cleanDir: true }
  })
)

/** A start keeps a core busy, and several at once would delay the ticks of the other setups. */
const starting = Semaphore.makeUnsafe(1)

/** The replicas of one setup, by their numbers, and what they have printed. */
const makeReplicas = (common: Omit<ReplicaOptions, "jobs" | "lateMillis">) => {
  const events: Array<CronEvent> = []
  const alive = new Map<number, ChildProcess>()
  const failures: Array<string> = []
  let count = 0
  const start = Effect.fnUntraced(
    function* (jobs: ReadonlyArray<string>, lateMillis: number) {
      const replica = count++
      const options = JSON.stringify({ ...common, jobs, lateMillis } satisfies ReplicaOptions)
      const child: ChildProcess = yield* scopedChild([process.execPath, join(folder, "cronReplica.js"), options], {
        stdio: ["ignore", "pipe", "inherit"],
        onLine: (line) => {
          if (line === "up") alive.set(replica, child)
          else events.push({ ...(JSON.parse(line) as CronLine), replica })
        }
      })
      child.once("close", (code) => {
        alive.delete(replica)
        if (code !== null && code !== 0) failures.push(`a replica of ${common.system} exited with ${code}`)
      })
      yield* waitFor(() => (alive.has(replica) ? undefined : "a replica has not started"))
      return replica
    },
    (effect) => starting.withPermit(effect)
  )
  const stop = Effect.fnUntraced(function* (replica: number, signal: NodeJS.Signals = "SIGTERM") {
    alive.get(replica)?.kill(signal)
    yield* waitFor(() => (alive.has(replica) ? "a replica has not ended" : undefined))
  })
  /** The living replica that ran this job last, or else any. */
  const runnerOf = (name: string): number =>
    events.findLast(({ job, kind, replica }) => kind === "began" && job === name && alive.has(replica))?.replica ??
    Math.min(...alive.keys())
  return { alive, events, failures, runnerOf, start, stop }
}

const runFaults = Effect.fnUntraced(function* ([system, kind]: CronSetup, ticks: number, periodMillis: number) {
  const { count, url: store } = yield* countRoundTrips(yield* stores[kind])
  const { alive, events, failures, runnerOf, start, stop } = makeReplicas({
    system,
    store,
    periodMillis,
    leaseMillis
  })
  const now = () => Date.now() / periodMillis
  const until = (moment: number) => Effect.suspend(() => Effect.sleep(Math.max(0, moment - now()) * periodMillis))
  const old = yield* Effect.all([start(releases.old, 0), start(releases.old, 0), start(releases.old, 0)])
  const first = Math.ceil(now() + 0.1)
  const last = first + ticks - 1
  const countAt = (moment: number) => Effect.map(until(moment), count)
  const counting = yield* Effect.forkChild(
    Effect.zipWith(countAt(first - 0.1), countAt(last + 0.9), (before, after) => after - before)
  )

  for (const [index, replica] of old.entries()) {
    yield* until(first + ticks * (0.05 + 0.08 * index))
    yield* start(releases.new, 0)
    yield* stop(replica)
  }

  const crashes = new Map<number, number>()
  for (const [index, job] of ["report", "long", "invoice"].entries()) {
    yield* until(Math.ceil(Math.max(now(), first + ticks * (0.35 + 0.2 * index))) + 0.75)
    const victim = runnerOf(job)
    crashes.set(victim, Date.now())
    yield* stop(victim, "SIGKILL")
    yield* start(releases.new, index === 0 ? Math.round(periodMillis / 6) : 0)
  }

  yield* until(last + 1.5)
  const roundTrips = yield* Fiber.join(counting)
  yield* Effect.forEach([...alive.keys()], (replica) => stop(replica), { concurrency: "unbounded" })
  if (failures.length > 0) return yield* Effect.die(new Error(failures.join("; ")))
  const judged = judgeCron({ events, crashes, periodMillis, leaseMillis, first, last })
  return { row: summarize([system, kind], judged, roundTrips / ticks), judged }
}, Effect.scoped)

const summarize = ([system, store]: CronSetup, judged: ReadonlyArray<JudgedTick>, roundTrips: number) => {
  const skipped = judged.filter(({ runs }) => runs === 0)
  const delays = judged
    .flatMap(({ delayMillis, job }) => (job === "long" ? [] : (delayMillis ?? [])))
    .toSorted((one, other) => one - other)
  return {
    system,
    store,
    ticks: judged.length,
    twice: judged.filter(({ runs }) => runs > 1).length,
    overlaps: judged.filter(({ overlaps }) => overlaps).length,
    skippedShort: skipped.filter(({ job }) => job !== "long").length,
    skippedLong: skipped.filter(({ job }) => job === "long").length,
    unwarned: skipped.filter(({ isWarnedOf }) => !isWarnedOf).length,
    unexplained: skipped.filter(({ wasBlocked }) => !wasBlocked).length,
    medianMillis: delays[Math.floor(delays.length / 2)] ?? Number.NaN,
    slowestMillis: delays.at(-1) ?? Number.NaN,
    schedulerMillis: Math.max(...judged.map(({ schedulerMillis }) => schedulerMillis)),
    roundTrips: Math.round(roundTrips)
  }
}

const header = [
  "system",
  "store",
  "ticks of all jobs",
  "ran twice",
  "overlapped",
  "skipped, short jobs",
  "skipped, long job",
  "skipped with no warning",
  "skipped with no cause",
  "median delay, ms",
  "longest delay, ms",
  "latest scheduler, ms",
  "round trips per tick"
]

/** Runs the setups side by side, for so many ticks of `seconds`. */
export const cronTrial = (seconds: number, ticks: number, setups: ReadonlyArray<CronSetup> = allSetups) =>
  Effect.gen(function* () {
    if (60 % seconds !== 0 || seconds > 3)
      return yield* Effect.die(new Error("--seconds must be 1, 2 or 3, so that the long job ends within a lease"))
    yield* bundleReplica
    const results = yield* Effect.forEach(setups, (setup) => runFaults(setup, ticks, 1000 * seconds), {
      concurrency: "unbounded"
    })
    const rows = results.map(({ row }) => row)
    return {
      judged: results.flatMap(({ judged }) => judged),
      tables: [
        markdownTable(
          header,
          rows.map((row) => Object.values(row).map(String))
        )
      ],
      data: { rows },
      broken: rows
        .filter((row) => row.system === "Coterie" && row.twice + row.overlaps + row.unwarned + row.unexplained > 0)
        .map(
          ({ store }) => `on ${store}, a job ran twice, overlapped itself, or was skipped with no warning or no cause`
        )
    }
  }).pipe(Effect.runPromise)
