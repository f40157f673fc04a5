import type { CoordinatorState } from "./coordinatorState.ts"
import type { KindState } from "./kindState.ts"

/** Whether every living member obeys this coordinator, and has told it what it runs. */
export const hasHeardAll = ({ members }: CoordinatorState, { hosts }: KindState): boolean => {
  const heard = new Set([...hosts.values()].flatMap(({ heardMillis, node }) => (heardMillis > -Infinity ? node : [])))
  return members.size > 0 && [...members.values()].every(({ isAlive, node }) => !isAlive || heard.has(node))
}
