/**
 * Holds a test with real processes back while the machine has no room for it. Starved processes lose their leases, and
 * their tests fail.
 */
import { cpus } from "node:os"
import { setTimeout as sleep } from "node:timers/promises"

/** What `makeAdmission` needs of a machine. */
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

const sampleMillis = 1500
/** Short tests follow each other without a look at the machine. */
const admittedMillis = 15_000
/** Then the test runs all the same: the load may be its own cluster's, or a stranger's. */
export const waitMillisMax = 90_000

/**
 * Makes what a file calls before it starts anything, and before each of its tests. A call first looks back at the time
 * since the previous admission, or since the file began to load, so a machine that has had room all along costs no
 * wait.
 */
export const makeAdmission = (cores: number, machine: Machine): (() => Promise<void>) => {
  const read = () => ({ atMillis: machine.nowMillis(), spareMillis: machine.spareMillis() })
  let last = read()
  let admittedUntilMillis = -Infinity
  const hasRoom = async () => {
    const before = last
    await machine.sleep(Math.max(0, before.atMillis + sampleMillis - machine.nowMillis()))
    last = read()
    return last.spareMillis - before.spareMillis >= cores * (last.atMillis - before.atMillis)
  }
  return async () => {
    if (machine.nowMillis() < admittedUntilMillis) return
    const endMillis = machine.nowMillis() + waitMillisMax
    for (let isSpare = false; !isSpare && machine.nowMillis() < endMillis;) isSpare = await hasRoom()
    admittedUntilMillis = machine.nowMillis() + admittedMillis
  }
}
