/** Drives the virtual clocks of a process that also uses files, or sockets whose both ends are its own. */
import { createHook } from "node:async_hooks"
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises"

import { Effect, type Scope } from "effect"
import type { TestClock } from "effect/testing"

/** Advances the clock to its next sleep whenever the process is idle, until the scope closes. */
export const skipIdleTime = (clock: TestClock.TestClock): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      clocks.add(clock)
      if (!isDriving) void drive()
    }),
    () => Effect.sync(() => clocks.delete(clock))
  )

/** Concurrent tests share one driver. Two drivers would each take the other for work. */
const clocks = new Set<TestClock.TestClock>()
let isDriving = false

/**
 * Virtual time for each real millisecond, at most. That leaves a little time for work that Node does not list, such as
 * a packet in the kernel.
 */
const speedMax = 50

const drive = async (): Promise<void> => {
  isDriving = true
  fileHook.enable()
  const isIdle = makeIdleCheck()
  let leftMillis = speedMax
  while (clocks.size > 0) {
    if (!(await isIdle())) continue
    const millis = Math.min(leftMillis, ...[...clocks].map(millisToNextSleep))
    await Promise.all([...clocks].map((clock) => Effect.runPromise(clock.adjust(millis))))
    leftMillis -= millis
    if (leftMillis <= 0) leftMillis = await pause(1, speedMax)
  }
  fileHook.disable()
  fileJobs.clear()
  isDriving = false
}

const millisToNextSleep = (clock: TestClock.TestClock): number => {
  const { sleeps, timestamp } = clock.stateUnsafe()
  return (sleeps[0]?.[0] ?? Infinity) - timestamp
}

/** Node's names for requests to the file system, the resolver and sockets. */
const request = /Req|(Connect|Write|Send|Shutdown)Wrap/

const requestsIn = (active: ReadonlyArray<string>): number => active.filter((name) => request.test(name)).length

/** Node reads or writes a whole file in one job, which it does not list among those requests. */
const fileJobs = new Set<number>()
const fileHook = createHook({
  init: (id, type) => void (type === "FSREQCALLBACK" && fileJobs.add(id)),
  before: (id) => void fileJobs.delete(id),
  trackPromises: false
})

/** Makes a check that the event loop turns once without an event, an open request or a fiber that is about to run. */
const makeIdleCheck = (): (() => Promise<boolean>) => {
  // A request that an earlier test has left open must not stop the clock.
  let leftOpen = requestsIn(process.getActiveResourcesInfo())
  return async () => {
    await nextTurn()
    const { events } = performance.nodeTiming.uvMetricsInfo
    await nextTurn()
    const active = process.getActiveResourcesInfo()
    leftOpen = Math.min(leftOpen, requestsIn(active))
    if (requestsIn(active) > leftOpen || fileJobs.size > 0) return pause(1, false)
    return !active.includes("Immediate") && performance.nodeTiming.uvMetricsInfo.events === events
  }
}
