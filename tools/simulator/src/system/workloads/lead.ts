/** Processes that contend in one election, some through `lead` and some through `joinElection`. */
import type { Leading, LeadOptions } from "@coterie/election/lead"

import type * as Api from "../entries/election.ts"
import { checkLeaders, type LeaderEvent, type LeaderReport, missingLeader } from "../promises/leader.ts"
import type { Workload } from "../Workload.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
import { drawManner, endAs, passes, untilSigterm, UserError } from "./misbehave.ts"
import { longLeaseFactor, Operations } from "./Operations.ts"
import { drawPlace } from "./place.ts"

/** What the processes of a run share. */
interface Run {
  readonly leaseMillis: number
  readonly handOverMillis: number
  /** The share of callbacks that misbehave. */
  readonly badShare: number
  readonly record: (process: Process, report: LeaderReport) => void
  /** Processes whose `work` will never end, and so can never work again. */
  readonly stuck: Set<Process>
  /** For each process, reports whether it would act as the leader if it ran now. */
  readonly probes: Map<Process, () => void>
}

const workload = (isOperated: boolean): Workload<typeof Api> => ({
  entry: new URL("../entries/election.ts", import.meta.url),
  setUp: (world) => {
    const { random, timeline } = world
    const { hosts, leader, leaseName, optionsOf } = drawPlace(world, isOperated ? 0.5 : 0.25)
    const leaseMillis = random.pick([1000, 2000, 4000])
    const target = { hosts, leaseMillis, hasStore: leaseName !== undefined, restoresLive: true }
    const operations = isOperated ? new Operations(world, target) : undefined
    const longestMillis = isOperated ? longLeaseFactor * leaseMillis : leaseMillis
    const handOverMillis = random.pick([500, 1500, 5000])
    const handleShare = random.pick([0, 0.5, 1])
    const events: Array<LeaderEvent> = []
    const record: Run["record"] = ({ awakeMillis, isAlive, name }, report) => {
      if (!isAlive) return
      const { troubleUntilMillis } = world
      events.push({ ...report, process: name, at: timeline.now, awakeMillis, troubleUntilMillis })
      if (!["Leads", "Reserved"].includes(report._tag)) world.log(name, `${report._tag} ${report.token}`)
    }
    const badShare = random.pick([0, 0.2, 0.6])
    const run: Run = { leaseMillis, handOverMillis, badShare, record, stuck: new Set(), probes: new Map() }
    world.log("run", JSON.stringify({ hosts: hosts.length, leaseName, leaseMillis, handOverMillis }))
    return {
      hosts,
      leaseName,
      leaseMillis: isOperated ? 2 * leaseMillis : leaseMillis,
      stopMillis: 2 * handOverMillis,
      recoveryMillis: 2 * handOverMillis + 6 * longestMillis + 5000,
      main: (process, api) => {
        const options = {
          ...optionsOf(process),
          ...(leaseName === undefined && { plaintext: true }),
          lease: operations?.leaseMillis ?? leaseMillis,
          handOver: handOverMillis
        }
        return (random.chance(handleShare) ? useHandle : useLead)(run, process, api, options)
      },
      leader,
      missing: (sinceMillis) =>
        world.alive.length === hosts.length && world.alive.every((process) => run.stuck.has(process))
          ? undefined
          : missingLeader(events, sinceMillis, leaseMillis),
      violations: () => checkLeaders(withoutForgotten(events, world, operations, longestMillis), longestMillis)
    }
  }
})

/** The workload. */
export const lead = workload(false)

/** The same among `Operations`. */
export const operatedLead = workload(true)

/**
 * Leaves out the overlap that the guarantees allow after a restore: the forgotten leader may finish its lease beside a
 * successor that has never seen that lease.
 */
const withoutForgotten = (
  events: ReadonlyArray<LeaderEvent>,
  { store }: World,
  operations: Operations | undefined,
  leaseMillis: number
): ReadonlyArray<LeaderEvent> => {
  let newest: LeaderEvent | undefined
  return events.filter((event) => {
    if (event._tag !== "Leads") return true
    if (newest === undefined || event.token >= newest.token) newest = event.token === newest?.token ? newest : event
    if (event.token >= newest.token) return true
    const isAfterRestore = operations?.liveRestoresMillis.some(
      (at) => at <= event.at && event.at < at + 1.1 * leaseMillis
    )
    const hasLedBefore = events.some(({ at, token }) => token === event.token && at < (newest?.at ?? 0))
    return !(isAfterRestore === true && hasLedBefore && !store.hasShown(newest.process, event.token))
  })
}

/** A process that is paused cannot report, so each new leader makes all others report. */
const probeAll = ({ probes }: Run, first: Process): void => {
  probes.get(first)?.()
  for (const [process, probe] of probes) if (process.isAlive) probe()
}

/** A little less than these ms of a process's clock, in true time from now. */
const trueTimeIn = ({ world }: Process, millis: number): number => world.timeline.now + 0.97 * millis - 5

const useLead = async (run: Run, process: Process, api: typeof Api, options: LeadOptions): Promise<void> => {
  const { random, world } = process
  const signal = random.chance(0.7) ? untilSigterm(process) : undefined
  let outcome: unknown
  const result = await api
    .lead({ ...options, signal }, async (leading) => {
      try {
        return (outcome = await work(run, process, leading))
      } catch (error) {
        throw (outcome = error)
      } finally {
        run.record(process, { _tag: "Ended", token: leading.token })
      }
    })
    .catch((error: unknown) => error)
  const isRight = result === undefined ? process.terminated !== undefined : result === outcome
  if (!isRight || result === "aborted" || (result instanceof Error && !(result instanceof UserError)))
    world.violate("wrongResult", `lead() of ${process.name} settled with ${String(result)}`)
}

/** Works until its signal is aborted, or until it is done. */
const work = async (run: Run, process: Process, { check, signal, token }: Leading): Promise<string> => {
  const { random, world } = process
  const { handOverMillis, leaseMillis, record } = run
  const manner = drawManner(process, run.badShare)
  const probe = (): void => {
    if (!signal.aborted) record(process, { _tag: passes(check) ? "Leads" : "Unaware", token })
  }
  record(process, { _tag: "Began", token })
  run.probes.set(process, probe)
  probeAll(run, process)
  signal.addEventListener("abort", () => {
    record(process, { _tag: "Aborted", token })
    if (manner === "hangs") run.stuck.add(process)
    const { terminated } = process
    if (terminated === undefined) return
    const untilMillis = trueTimeIn(process, handOverMillis) - (world.timeline.now - terminated.atMillis)
    record(process, { _tag: "Reserved", token, untilMillis, why: "is still ending its work" })
  })
  const checksItself = random.chance(0.3)
  while (!signal.aborted) {
    if (checksItself && manner !== "hangs") check()
    probe()
    if (world.isStormy && random.chance(0.01))
      return random.chance(0.5) ? `result of ${token}` : Promise.reject(new UserError("the work fails"))
    await process.sleep(leaseMillis / 8, signal)
  }
  await endAs(manner, process, handOverMillis)
  return "aborted"
}

const useHandle = async (run: Run, process: Process, api: typeof Api, options: LeadOptions): Promise<void> => {
  const { random, world } = process
  const { handOverMillis, leaseMillis, record } = run
  const stopsBy = random.pick(["signal", "method", "default"])
  const stopped = stopsBy === "default" ? new AbortController().signal : untilSigterm(process)
  const handle = await api.joinElection({ ...options, signal: stopsBy === "signal" ? stopped : undefined })
  let told: number | undefined
  const probe = (): void => {
    const token = handle.token()
    if (token === undefined) return
    record(process, { _tag: "Leads", token })
    const untilMillis = trueTimeIn(process, Math.min(1000, handOverMillis))
    record(process, { _tag: "Reserved", token, untilMillis, why: "led less than a second ago" })
  }
  run.probes.set(process, probe)
  handle.onChange(({ token }) => {
    told = token
    world.log(process.name, `is told token ${token}`)
    if (token !== undefined) probeAll(run, process)
    return endAs(drawManner(process, run.badShare), process, handOverMillis)
  })
  while (!stopped.aborted) {
    probe()
    if (handle.isLeader() && told !== handle.token())
      world.violate("listenerNotTold", `${process.name} leads, but its listener was last told token ${told}`)
    await process.sleep(leaseMillis / 8, stopped)
  }
  await handle.stop()
  if (told !== undefined || handle.isLeader())
    world.violate("listenerNotTold", `${process.name} has stopped, but it still seems to lead`)
}
