/** What is promised about the end of any process. */
import type { Scenario } from "../Workload.ts"
import type { Ending, Process } from "../world/Process.ts"
import { serverTimeoutMillis } from "../world/Server.ts"
import type { World } from "../world/World.ts"

/** When the requests that were made during a fault are over too. */
export const calmAtMillis = (troubleUntilMillis: number): number => troubleUntilMillis + serverTimeoutMillis

const repeatMillis = 500

/** Checks what a process that has ended by itself has left. */
export const checkLeftovers = (process: Process, ending: Ending, fibers: number): void => {
  const { handles, hasSettled, lingering, name, world } = process
  if (ending !== "idle") return
  if (!hasSettled) world.violate("openPromise", `${name} ran out of work with a promise still open`)
  const left = [...handles].map(({ description }) => description)
  // A second signal is ignored for half a second, by a timer that does not keep the process alive.
  const sinceSignalMillis = process.awakeMillis - (process.terminated?.awakeMillis ?? -Infinity)
  const repeatTimer = left.indexOf(`a timer of ${repeatMillis} ms`)
  if (repeatTimer !== -1 && sinceSignalMillis * process.host.clockRate < repeatMillis + 2) left.splice(repeatTimer, 1)
  // A fiber may go on waiting for the user's own promise.
  if (fibers > 0 && lingering === 0) left.push(`${fibers} fibers`)
  if (left.length > 0) world.violate("leftBehind", `${name} left ${left.join(", ")}`)
}

/** Checks that a process that has just stopped in order does not hold the lease, unless a fault came between. */
export const checkLeaseIsFree = (
  { host, name, terminated }: Process,
  world: World,
  scenario: Scenario<never>
): void => {
  const { leaseName } = scenario
  if (leaseName === undefined) return
  if (scenario.mustKeepLease?.(name) === true) return world.log(name, "must keep its lease")
  const sinceMillis = terminated?.atMillis ?? world.timeline.now - scenario.stopMillis
  // A request that the process has sent may still be on its way.
  world.timeline.after(arrivalMillis, () => {
    // An agent holds the lease under the name of its machine, and so does its successor.
    const names = world.alive.some((next) => next.host === host) ? [name] : [name, host.name]
    const holder = world.store.peek((store) => store.read(leaseName))?.holder
    if (names.includes(holder?.split(/[#@]/)[0] ?? "") && calmAtMillis(world.troubleUntilMillis) < sinceMillis)
      world.violate("leaseKept", `${name} has stopped in order with a healthy store, but holds the lease`)
  })
}

const arrivalMillis = 10

/** How long `runShards` waits for a caller that is cut off to close its connection. */
const goodbyeMillis = 1000

/** How long `runShards` waits for the user's `close` of its states. */
const closeMillis = 2000

/**
 * Checks that a stop resolves in time, and that the process ends soon after. Until then, states and connections may be
 * closed, and a lease released.
 */
export const checkStopping = (process: Process, { leaseMillis, stopMillis }: Scenario<never>): void => {
  const { awakeMillis, handles, hasSettled, host, name, terminated, world } = process
  if (terminated === undefined) return
  // Node cannot exit while a write hangs.
  const stallMillis = Math.max(0, host.disk.stalledUntilMillis - terminated.atMillis) * host.clockRate
  const limitMillis = hasSettled ? stopMillis + closeMillis + goodbyeMillis + leaseMillis + stallMillis : stopMillis
  if ((awakeMillis - terminated.awakeMillis) * host.clockRate < limitMillis + 50) return
  const left = [...handles].map(({ description }) => description).join(", ")
  if (hasSettled) world.violate("leftBehind", `${name} has stopped, but is kept alive by ${left}`)
  else world.violate("slowStop", `${name} has not stopped within ${stopMillis} ms; it has ${left}`)
}
