/**
 * Replicas whose schedulers call `runOnce` of `openJobs`. Every third process is of an earlier release that lacks a
 * job.
 */
import type { Jobs, Leading } from "@coterie/election/jobs"

import type * as Api from "../entries/election.ts"
import { checkJobs, type JobEvent, type JobReport } from "../promises/jobs.ts"
import type { Workload } from "../Workload.ts"
import type { Process } from "../world/Process.ts"
import { drawManner, endAs, passes, untilSigterm, UserError } from "./misbehave.ts"
import { drawPlace } from "./place.ts"

/** What the processes of a run share. */
interface Run {
  readonly periodMillis: number
  /** The share of runs that misbehave. */
  readonly badShare: number
  readonly record: (process: Process, report: JobReport) => void
}

/** Of a period. Together they stay below half a period, as the guarantee requires. */
const clockErrorMax = 0.1
const schedulerDelayMax = 0.25

/** The workload. */
export const jobs: Workload<typeof Api> = {
  entry: new URL("../entries/election.ts", import.meta.url),
  setUp: (world) => {
    const { random, timeline } = world
    const { hosts, optionsOf } = drawPlace(world, 0)
    const leaseMillis = random.pick([1000, 2000, 4000])
    const handOverMillis = random.pick([500, 1500, 5000])
    const periodMillis = leaseMillis * random.pick([0.5, 1, 3])
    for (const host of hosts) host.wallAheadMillis = periodMillis * random.between(-clockErrorMax, clockErrorMax)
    const events: Array<JobEvent> = []
    const killed = new Set<string>()
    const record: Run["record"] = ({ isAlive, name }, report) => {
      if (!isAlive) return
      events.push({ ...report, process: name, at: timeline.now })
      if (report._tag !== "Holds") world.log(name, JSON.stringify(report))
    }
    const run: Run = { periodMillis, record, badShare: random.pick([0, 0.2, 0.6]) }
    world.log("run", JSON.stringify({ hosts: hosts.length, leaseMillis, handOverMillis, periodMillis }))
    return {
      hosts,
      leaseName: "app.report",
      mustKeepLease: (process) => isRunning(events, process),
      leaseMillis,
      // A stop waits for a claim that a hanging store has not answered.
      stopMillis: 2 * handOverMillis + leaseMillis,
      recoveryMillis: 2 * handOverMillis + 6 * leaseMillis + 4 * periodMillis + 5000,
      main: async (process, api) => {
        void process.ended.then((ending) => ending === "SIGKILL" && killed.add(process.name))
        const { logger, name } = optionsOf(process)
        const warn: typeof logger.warn = (fields, message) => {
          logger.warn(fields, message)
          if (message !== "the job was skipped") return
          const tick = Math.round(Date.parse(String(fields["due"])) / periodMillis)
          record(process, { _tag: "Warned", job: String(fields["job"]).slice(name.length + 1), tick })
        }
        const stopped = untilSigterm(process)
        // Between ticks, only the scheduler's timer keeps the process alive.
        const timer = { description: "the scheduler's timer", hasRef: () => true }
        process.handles.add(timer)
        const opened = await api.openJobs({
          name,
          store: world.store.url,
          self: process.name,
          lease: leaseMillis,
          handOver: handOverMillis,
          logger: { ...logger, warn },
          signal: stopped
        })
        const calls = await schedule(run, process, opened, stopped)
        process.handles.delete(timer)
        await Promise.all(calls)
        if (process.awakeMillis - (process.terminated?.awakeMillis ?? Infinity) > 2 * handOverMillis)
          world.log(process.name, "has needed more than twice handOver to stop")
      },
      leader: () => world.alive.find(({ name }) => name === events.findLast(({ _tag }) => _tag === "Began")?.process),
      missing: (sinceMillis) =>
        events.some(({ _tag, at, job }) => _tag === "Began" && job === "report" && at >= sinceMillis)
          ? undefined
          : "the job report has not run",
      violations: () => checkJobs(events, killed)
    }
  }
}

/** A report that has outlasted its process's stop keeps the lease, or the next run would start beside it at once. */
const isRunning = (events: ReadonlyArray<JobEvent>, name: string): boolean =>
  events.findLast(
    ({ _tag, job, process }) => process === name && job === "report" && (_tag === "Began" || _tag === "Ended")
  )?._tag === "Began"

/** Ticks until the stop has ended, as a scheduler does that knows nothing of it. Returns the calls that it made. */
const schedule = async (
  run: Run,
  process: Process,
  opened: Jobs,
  stopping: AbortSignal
): Promise<Array<Promise<void>>> => {
  const { host, random } = process
  const { periodMillis } = run
  const names = random.chance(1 / 3) ? ["report"] : ["report", "invoice"]
  const stopped = new AbortController()
  const stop = () => void opened.stop().then(() => stopped.abort())
  if (stopping.aborted) stop()
  else stopping.addEventListener("abort", stop)
  const isTicking = () => !stopped.signal.aborted
  const calls: Array<Promise<void>> = []
  let tick = Math.floor(host.wallMillis() / periodMillis)
  while (isTicking()) {
    const dueMillis = ++tick * periodMillis
    while (host.wallMillis() < dueMillis && isTicking())
      await process.sleep(dueMillis - host.wallMillis(), stopped.signal)
    // A scheduler that was paused drops the tick.
    if (isTicking() && host.wallMillis() - dueMillis <= schedulerDelayMax * periodMillis)
      calls.push(...names.map((job) => call(run, process, opened, { job, tick })))
  }
  return calls
}

type Due = Pick<JobReport, "job" | "tick">

const call = async (run: Run, process: Process, opened: Jobs, due: Due): Promise<void> => {
  run.record(process, { _tag: "Saw", ...due })
  const result = await opened
    .runOnce({ name: due.job, period: run.periodMillis }, (leading) =>
      work(run, process, leading, due).finally(() => run.record(process, { _tag: "Ended", ...due }))
    )
    .catch((error: unknown) => (error instanceof UserError ? "here" : String(error)))
  run.record(process, { _tag: "Returned", ...due, result })
}

/** A job that hangs keeps its lease by design, so it hangs only in a process that is stopping. */
const work = async (run: Run, process: Process, { check, signal, token }: Leading, due: Due): Promise<void> => {
  const { random, world } = process
  const { periodMillis, record } = run
  record(process, { _tag: "Began", ...due, token })
  const manner = drawManner(process, run.badShare)
  for (let left = world.isStormy ? random.pick([0, 0, 2, 20]) : 0; left > 0 && !signal.aborted; left--) {
    await process.sleep(periodMillis / 8, signal)
    if (passes(check)) record(process, { _tag: "Holds", ...due, token })
  }
  await endAs(manner === "hangs" && process.terminated === undefined ? "slow" : manner, process, periodMillis)
}
