/**
 * Loops of promises that need no socket would keep the event loop, and leases would not be renewed. They ask here
 * before each step.
 */
import { performance } from "node:perf_hooks"
import { setImmediate } from "node:timers"

const turnMillis = 10

/** Undefined until a loop asks in this turn of the event loop. */
let endMillis: number | undefined

/** The loops that wait, in order. */
const waiting: Array<() => void> = []

/** Undefined while this turn of the event loop has time for another step. Else wait for the promise, and ask again. */
export const untilNextTurn = (): Promise<void> | undefined =>
  hasTimeInTurn() ? undefined : new Promise((resolve) => waiting.push(resolve))

/** Whether this turn of the event loop has time for another step. */
export const hasTimeInTurn = (): boolean => {
  if (endMillis !== undefined) return performance.now() < endMillis
  endMillis = performance.now() + turnMillis
  setImmediate(() => void beginTurn())
  return true
}

/**
 * Wakes one loop after the other while there is time. Waking thousands at once would use up the turn, and most would
 * only wait again.
 */
const beginTurn = async (): Promise<void> => {
  endMillis = undefined
  let woken = 0
  for (; woken < waiting.length && hasTimeInTurn(); woken++) {
    waiting[woken]?.()
    await Promise.resolve()
  }
  waiting.splice(0, woken)
}
