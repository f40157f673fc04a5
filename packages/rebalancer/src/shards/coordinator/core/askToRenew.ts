/**
 * The coordinator asks a process to renew when it has news for it, and repeats that every quarter of an interval until
 * the process has renewed.
 */
import { type CoordinatorStep, signatureOf } from "./coordinatorState.ts"

/** Asks the node now, unless it has been asked and has not answered yet. Gives up after the length of a lease. */
export const want = ({ nowMillis, state }: CoordinatorStep, node: string): void => {
  if (state.wanted.has(node)) return
  state.wanted.set(node, { askAtMillis: nowMillis, untilMillis: nowMillis + state.timing.leaseMillis })
}

/** Sends the questions that are due. */
export const askWanted = ({ effects, nowMillis, state }: CoordinatorStep): void => {
  for (const [node, asked] of state.wanted) {
    if (nowMillis >= asked.untilMillis) state.wanted.delete(node)
    else if (nowMillis >= asked.askAtMillis) {
      asked.askAtMillis = nowMillis + state.timing.intervalMillis / 4
      effects.push({ _tag: "Ask", to: node, ask: signatureOf(state) })
    }
  }
}
