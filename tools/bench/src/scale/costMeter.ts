/**
 * Measures what this process costs. Stalls count in processor time of the main thread, so other work on the machine
 * does not lengthen them.
 */
import type { Phase } from "./Axis.ts"

/** The cost of a process since the last reading. */
export type Cost = Required<Pick<Phase, "seconds" | "cpuMillis" | "memoryBytes" | "stallMillis">>

/** A stall reads up to this much too long. A shorter period would add to the cost at rest. */
const periodMillis = 25

const millisOf = ({ system, user }: NodeJS.CpuUsage): number => (system + user) / 1000

/** Returns a function that reads the meter and resets it. */
export const startCostMeter = (): (() => Cost) => {
  let since = { atMillis: performance.now(), cpu: process.cpuUsage() }
  let threadMillis = millisOf(process.threadCpuUsage())
  let stallMillis = 0
  const sample = (): void => {
    const before = threadMillis
    threadMillis = millisOf(process.threadCpuUsage())
    stallMillis = Math.max(stallMillis, threadMillis - before)
  }
  setInterval(sample, periodMillis).unref()
  return () => {
    sample()
    const cost = {
      seconds: (performance.now() - since.atMillis) / 1000,
      cpuMillis: millisOf(process.cpuUsage(since.cpu)),
      memoryBytes: process.memoryUsage.rss(),
      stallMillis
    }
    since = { atMillis: performance.now(), cpu: process.cpuUsage() }
    stallMillis = 0
    return cost
  }
}
