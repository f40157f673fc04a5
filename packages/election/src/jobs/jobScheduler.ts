/**
 * Runs the fibers of `openJobs` in microtasks. Effect's own scheduler uses the global `setImmediate`, so under a test's
 * fake timers `runOnce` would never resolve. But a hundred jobs that start together would then block the event loop,
 * and with it the renewals of this process.
 */
import { performance } from "node:perf_hooks"
import { setImmediate } from "node:timers"

import { type Fiber, Scheduler } from "effect"

/** How long jobs may compute in one turn of the event loop. */
const sliceMillis = 50

let sliceEndMillis: number | undefined

const isSliceOver = (): boolean => {
  // Under fake timers, a test expects its job to have started before the time advances.
  if (globalThis.setImmediate !== setImmediate) return false
  if (sliceEndMillis !== undefined) return performance.now() > sliceEndMillis
  sliceEndMillis = performance.now() + sliceMillis
  setImmediate(() => (sliceEndMillis = undefined))
  return false
}

const schedule = (task: () => void): (() => void) => {
  let isCancelled = false
  const run = (): void => {
    if (isCancelled) return
    if (isSliceOver()) setImmediate(run)
    else task()
  }
  void Promise.resolve().then(run)
  return () => void (isCancelled = true)
}

/** A fiber reads the clock once in so many steps. */
const stepsPerReading = 32

class JobScheduler extends Scheduler.MixedScheduler {
  override shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return super.shouldYield(fiber) || ((fiber.currentOpCount + 1) % stepsPerReading === 0 && isSliceOver())
  }
}

export const scheduler: Scheduler.Scheduler = new JobScheduler("async", schedule)
