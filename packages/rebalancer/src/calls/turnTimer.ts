/** Loops of promises that need no socket would keep the event loop, and leases would not be renewed. They ask here before each step. */
import { performance } from "node:perf_hooks"
import { setImmediate } from "node:timers/promises"

const turnMillis = 10

let turn: { readonly endMillis: number; readonly next: Promise<void> } | undefined

/** Undefined while this turn of the event loop has time for another step. Else a promise of the next turn. */
export const untilNextTurn = (): Promise<void> | undefined => {
  if (turn !== undefined) return performance.now() < turn.endMillis ? undefined : turn.next
  turn = { endMillis: performance.now() + turnMillis, next: setImmediate().then(() => (turn = undefined)) }
  return undefined
}
