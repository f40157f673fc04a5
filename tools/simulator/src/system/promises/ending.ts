/** What is promised about the end of any process. */
import type { Scenario } from "../Workload.ts"
import type { Ending, Process } from "../world/Process.ts"
import { serverTimeoutMillis } from "../world/Server.ts"

/** What a process left when it ended. */
export interface Remains {
  readonly ending: Ending
  /** Whether the program's `main` has settled, and so every promise that it waited for. */
  readonly hasSettled: boolean
  readonly fibers: number
}

/** When the requests that were made during a fault are over too. */
export const calmAtMillis = (troubleUntilMillis: number): number => troubleUntilMillis + serverTimeoutMillis

/** Checks a process that has just ended. */
export const checkEnding = (process: Process, remains: Remains, scenario: Scenario<never>): void => {
  const { name, terminated, world } = process
  if (remains.ending === "idle") {
    if (!remains.hasSettled) world.violate("openPromise", `${name} ran out of work with a promise still open`)
    const left = [...process.handles].map(({ description }) => description)
    if (remains.fibers > 0) left.push(`${remains.fibers} fibers`)
    if (left.length > 0) world.violate("leftBehind", `${name} left ${left.join(", ")}`)
  }
  const { leaseName } = scenario
  if (remains.ending === "SIGKILL" || leaseName === undefined) return
  const sinceMillis = terminated?.atMillis ?? world.timeline.now - scenario.stopMillis
  // A request that the process has sent may still be on its way.
  world.timeline.after(arrivalMillis, () => {
    const holder = world.store.peek((store) => store.read(leaseName))?.holder
    if (holder?.split(/[#@]/)[0] === name && calmAtMillis(world.troubleUntilMillis) < sinceMillis)
      world.violate("leaseKept", `${name} has stopped in order with a healthy store, but holds the lease`)
  })
}

const arrivalMillis = 10

/** Checks that a process ends in time after SIGTERM. Its clock may be slow, and it may need some turns to close its sockets. */
export const checkStopping = (
  { awakeMillis, handles, name, terminated, world }: Process,
  stopMillis: number
) => {
  if (terminated === undefined || awakeMillis - terminated.awakeMillis < 1.03 * stopMillis + 100) return
  const left = [...handles].map(({ description }) => description).join(", ")
  world.violate("slowStop", `${name} is alive more than ${stopMillis} ms after SIGTERM, with ${left}`)
}
