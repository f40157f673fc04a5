/** Drives a virtual clock in a process that also uses files, or sockets whose both ends are its own. */
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises"

/** Virtual time for each real millisecond, at most. That leaves a little time for work that Node does not list, such as a packet in the kernel. */
const speedMax = 50

/** Calls `advance` whenever the process is idle, until the signal aborts. It moves the clock by `millisMax` or less, and returns how far. */
export const skipIdleTime = async (
  advance: (millisMax: number) => Promise<number>,
  signal: AbortSignal
): Promise<void> => {
  let leftMillis = speedMax
  while (!signal.aborted) {
    if (await isIdle()) leftMillis -= await advance(leftMillis)
    if (leftMillis > 0) continue
    await pause(1)
    leftMillis = speedMax
  }
}

/** Node's names for requests to the file system, the resolver and sockets. */
const request = /Req|(Connect|Write|Send|Shutdown)Wrap/

/** Whether the event loop turns once without an event, an open request or a fiber that is about to run. */
const isIdle = async (): Promise<boolean> => {
  await nextTurn()
  const { events } = performance.nodeTiming.uvMetricsInfo
  await nextTurn()
  const active = process.getActiveResourcesInfo()
  if (active.some((name) => request.test(name))) return pause(1, false)
  return !active.includes("Immediate") && performance.nodeTiming.uvMetricsInfo.events === events
}
