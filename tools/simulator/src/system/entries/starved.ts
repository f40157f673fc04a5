/** What a process of the workload `starved` imports. */
import { Scheduler } from "effect"

export { liveFibers } from "./liveFibers.ts"
export { openJobs } from "@coterie/election/jobs"

/** More than the time slice of `jobScheduler.ts`. */
const lostMillis = 60

/**
 * Asks before each step of each fiber whether the process loses the processor there. The fiber then continues in a
 * later turn of the event loop.
 */
export const preemptWhen = (isPreempted: () => boolean): void => {
  const now = performance.now.bind(performance)
  let aheadMillis = 0
  performance.now = () => now() + aheadMillis
  Scheduler.MixedScheduler.prototype.shouldYield = (fiber) => {
    if (!isPreempted()) return fiber.currentOpCount >= fiber.cache.maxOpsBeforeYield
    aheadMillis += lostMillis
    return true
  }
}
