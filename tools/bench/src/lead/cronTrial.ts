/** Three replicas and one scheduled job, through a deploy, a crash and a late clock: counts the ticks that were skipped or ran twice. */
import { type ChildProcess, spawn } from "node:child_process"
import { createInterface } from "node:readline"

import { startEtcdCluster, startPostgres, startRedisSetup } from "@coterie/tools-engines"
import { boundToUs } from "@coterie/tools-trials/harness/boundToUs"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { waitFor } from "@coterie/tools-trials/shards/startCluster"
import { Effect } from "effect"

import { compileCronProgram, type CronProgram, lateClock } from "./cronPrograms.ts"

const stores = {
  Redis: Effect.map(startRedisSetup({ engine: "redis", topology: "single" }), ({ url }) => url),
  PostgreSQL: Effect.map(startPostgres(), ({ url }) => url),
  etcd: Effect.map(startEtcdCluster({ nodes: 1 }), ({ nodes: [node] }) => `etcd:${node?.url}`)
}

/** A program on a store of its own. */
export type CronSetup = readonly [program: CronProgram, store: keyof typeof stores]

const allSetups: ReadonlyArray<CronSetup> = [
  ["NestJS", "Redis"],
  ["node-cron", "Redis"],
  ["NestJS", "PostgreSQL"],
  ["node-cron", "etcd"],
  ["redlock, released after the job", "Redis"],
  ["redlock, kept for half a period", "Redis"]
]

/** The replicas of one setup, and their runs. Ticks are numbered by the periods since 1970. */
const makeReplicas = (file: string, store: string, periodMillis: number) => {
  const runs: Array<{ readonly tick: number; readonly by: ChildProcess }> = []
  const start = Effect.fnUntraced(function* (...options: ReadonlyArray<string>) {
    const [command, ...words] = [...boundToUs, process.execPath, ...options, file]
    const by = yield* Effect.acquireRelease(
      Effect.sync(() =>
        spawn(command, words, { stdio: ["ignore", "pipe", "inherit"], env: { ...process.env, STORE: store } })
      ),
      (child) => Effect.sync(() => child.kill("SIGKILL"))
    )
    let isUp = false
    createInterface({ input: by.stdout }).on("line", (line) => {
      const [, time] = /^report (.*)$/.exec(line) ?? []
      // A timer may fire a moment early.
      if (time !== undefined) runs.push({ tick: Math.floor((Date.parse(time) + 50) / periodMillis), by })
      else if (line === "up") isUp = true
      else console.error(line)
    })
    yield* waitFor(() => (isUp ? undefined : "a replica has not started"))
    return by
  })
  const now = () => Date.now() / periodMillis
  /** Waits until this moment, in periods. */
  const until = (moment: number) =>
    Effect.suspend(() => Effect.sleep(Math.max(0, moment - now()) * periodMillis))
  /** Waits until the tick has run, or is lost. */
  const untilRun = (tick: number) =>
    waitFor(() =>
      now() > tick + 1 || runs.some((run) => run.tick === tick) ? undefined : "the job has not run"
    )
  return { now, runs, start, until, untilRun }
}

const stop = (replica: ChildProcess, signal: NodeJS.Signals = "SIGTERM") =>
  Effect.andThen(
    Effect.sync(() => replica.kill(signal)),
    waitFor(() => ((replica.exitCode ?? replica.signalCode) === null ? "a replica has not ended" : undefined))
  )

/** The late clock is behind by this part of a period: 5 s of 30 s. */
const lateness = 1 / 6

const runFaults = Effect.fnUntraced(function* (file: string, store: string, periodMillis: number) {
  const { now, runs, start, until, untilRun } = makeReplicas(file, store, periodMillis)
  const nextTick = () => Math.ceil(now() + 0.1)
  const old = yield* Effect.all([start(), start(), start()])
  const first = nextTick()
  yield* untilRun(first)

  // A rolling deploy. If the machine is too slow for one period, it pauses for the tick.
  const replicas = yield* Effect.forEach(old, (replica) =>
    Effect.tap(start(), () =>
      Effect.andThen(now() % 1 > 0.7 ? untilRun(Math.ceil(now())) : Effect.void, stop(replica))
    )
  )
  yield* untilRun(Math.ceil(now()))

  // The replica that ran the job last is killed just before a tick, and comes back with a late clock.
  const crashTick = nextTick()
  yield* until(crashTick - 1 / 30)
  const leader = runs.at(-1)?.by
  if (leader !== undefined) yield* stop(leader, "SIGKILL")
  yield* untilRun(crashTick)
  const late = yield* start(lateClock(lateness * periodMillis))

  // The late replica comes to lead after a tick has run, and before its own clock shows that tick.
  const repeatedTick = nextTick()
  yield* Effect.all([untilRun(repeatedTick), until(repeatedTick + 1 / 20)])
  yield* Effect.forEach(replicas, (replica) => stop(replica), { concurrency: 3 })
  yield* until(repeatedTick + 2 * lateness)
  yield* Effect.all([start(), start()])
  yield* untilRun(Math.ceil(now()))

  // It is stopped after a tick, and before its own clock shows that tick.
  const last = nextTick()
  yield* until(last + lateness / 3)
  yield* stop(late)
  yield* Effect.all([untilRun(last), until(last + 1 / 2)])

  const counts = Array.from(
    { length: last - first + 1 },
    (_, index) => runs.filter(({ tick }) => tick === first + index).length
  )
  return {
    ticks: counts.length,
    replicas: new Set(runs.map(({ by }) => by)).size,
    skipped: counts.filter((count) => count === 0).length,
    twice: counts.filter((count) => count > 1).length
  }
}, Effect.scoped)

/** Runs the setups side by side, with a job every `seconds`. The lease is the default of 10 s, and shorter for a period below 25 s. */
export const cronTrial = (seconds: number, setups: ReadonlyArray<CronSetup> = allSetups) =>
  Effect.gen(function* () {
    if (60 % seconds !== 0 || seconds < 5)
      return yield* Effect.die(new Error("--seconds must be 5 or more, and divide 60"))
    const leaseMillis = Math.min(10_000, seconds * 400)
    const files = new Map<CronProgram, string>()
    for (const program of new Set(setups.map(([program]) => program)))
      files.set(program, yield* Effect.promise(() => compileCronProgram(program, { leaseMillis, seconds })))
    const rows = yield* Effect.forEach(
      setups,
      Effect.fnUntraced(function* ([program, store]) {
        return {
          program,
          store,
          ...(yield* runFaults(files.get(program) ?? "", yield* stores[store], seconds * 1000))
        }
      }),
      { concurrency: "unbounded" }
    )
    const header = ["program", "store", "ticks", "replicas that ran the job", "skipped", "ran twice"]
    return {
      tables: [
        markdownTable(
          header,
          rows.map((row) => Object.values(row).map(String))
        )
      ],
      data: { rows },
      broken: rows
        .filter(({ program, skipped, twice }) => !program.startsWith("redlock") && skipped + twice > 0)
        .map(
          ({ program, skipped, store, twice }) =>
            `${program} on ${store} skipped ${skipped} ticks, and ran ${twice} twice`
        )
    }
  }).pipe(Effect.scoped, Effect.runPromise)
