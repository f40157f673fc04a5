/**
 * Holds a file with real processes back while the machine has no room for it. Starved processes lose their leases, and
 * their tests fail.
 */
import { cpus } from "node:os"
import { setTimeout as sleep } from "node:timers/promises"

/** What `untilSpare` needs of a machine. */
export interface Machine {
  readonly nowMillis: () => number
  /** Processor time that nothing needed so far, over all cores. */
  readonly spareMillis: () => number
  readonly sleep: (millis: number) => Promise<unknown>
}

/** Work at a low priority gives way, so its time counts as spare. Time that a hypervisor took does not. */
export const thisMachine: Machine = {
  nowMillis: () => performance.now(),
  spareMillis: () => cpus().reduce((sum, { times }) => sum + times.idle + times.nice, 0),
  sleep
}

const sampleMillis = 1000
/** Then the file runs all the same: the load may be a stranger's. */
const waitMillisMax = 30_000

/** Resolves once so many cores have been spare for a second, and after 30 s at the latest. */
export const untilSpare = async (cores: number, machine: Machine): Promise<void> => {
  const endMillis = machine.nowMillis() + waitMillisMax
  while (machine.nowMillis() < endMillis) {
    const beganMillis = machine.nowMillis()
    const before = machine.spareMillis()
    await machine.sleep(sampleMillis)
    if (machine.spareMillis() - before >= cores * (machine.nowMillis() - beganMillis)) return
  }
}
