/**
 * Processes that open jobs again and again on a starved machine: any step of any fiber may be delayed, or outlasted by
 * a timeout or a stop.
 */
import type { Jobs } from "@coterie/election/jobs"

import type * as Api from "../entries/starved.ts"
import { calmAtMillis } from "../promises/ending.ts"
import type { Workload } from "../Workload.ts"
import type { Process } from "../world/Process.ts"
import { untilSigterm } from "./misbehave.ts"
import { drawPlace } from "./place.ts"

const leaseMillis = 2000

/** Longer than any run, so that the end of the period cannot end a call that is stuck. */
const period = "1 hour"

/** A call of `runOnce` that has not returned. */
interface Call {
  readonly process: Process
  readonly job: string
}

/** The workload. */
export const starved: Workload<typeof Api> = {
  entry: new URL("../entries/starved.ts", import.meta.url),
  setUp: (world) => {
    const { random, timeline } = world
    const { hosts, optionsOf } = drawPlace(world, 0)
    const preemptions = random.pick([0.003, 0.03, 0.3])
    const stallsPerStep = random.pick([0, 1e-4, 1e-3])
    world.log("run", JSON.stringify({ hosts: hosts.length, preemptions, stallsPerStep }))
    const calls = new Map<Call, number>()

    const isPreempted = (process: Process): boolean => {
      if (!world.isStormy || !process.random.chance(stallsPerStep)) return process.random.chance(preemptions)
      const millis = process.random.between(0, process.random.pick([20, 200, 1.5 * leaseMillis]))
      process.pause(millis)
      world.troubleUntilMillis = Math.max(world.troubleUntilMillis, timeline.now + millis)
      return true
    }
    const call = async (process: Process, jobs: Jobs, job: string, stopping: AbortSignal): Promise<void> => {
      const made = { process, job }
      const atMillis = timeline.now
      calls.set(made, atMillis)
      const result = await jobs.runOnce({ name: job, period }, () => process.sleep(process.random.pick([0, 50])))
      calls.delete(made)
      world.log(process.name, `${job} returns ${result}`)
      if (result === "skipped" && !stopping.aborted && calmAtMillis(world.troubleUntilMillis) < atMillis)
        world.violate("wrongResult", `${process.name} skipped ${job} without a fault`)
    }
    return {
      hosts,
      leaseName: undefined,
      leaseMillis,
      stopMillis: 5 * leaseMillis,
      recoveryMillis: calmAtMillis(0) + 4 * leaseMillis,
      main: async (process, api) => {
        api.preemptWhen(() => isPreempted(process))
        const stopping = untilSigterm(process)
        const timer = { description: "the scheduler's timer", hasRef: () => true }
        process.handles.add(timer)
        for (let round = 0; !stopping.aborted; round++) {
          const options = { ...optionsOf(process), store: "postgres://model", signal: stopping }
          const jobs = await api.openJobs({ ...options, lease: leaseMillis, handOver: 500 })
          // Other processes contend for the last job, and only this one can run the others.
          const shared = `all-${Math.floor(timeline.now / (2 * leaseMillis))}`
          const names = [...["a", "b", "c"].map((job) => `${process.name}-${round}-${job}`), shared]
          await Promise.all(names.map((job) => call(process, jobs, job, stopping)))
          await jobs.stop()
          await process.sleep(process.random.between(0, 3 * leaseMillis), stopping)
        }
        process.handles.delete(timer)
      },
      leader: () => [...calls.keys()].findLast(({ process }) => process.isAlive)?.process,
      missing: (sinceMillis) => {
        const [stuck] = [...calls].find(([{ process }, atMillis]) => process.isAlive && atMillis <= sinceMillis) ?? []
        if (stuck !== undefined) return `runOnce of ${stuck.job} has not returned in ${stuck.process.name}`
        return world.alive.length === 0 ? "no process runs" : undefined
      },
      violations: () => []
    }
  }
}
