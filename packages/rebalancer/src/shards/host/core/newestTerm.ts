/** A host obeys the newest coordinator that it has heard of, and no earlier one ever again. */
import type { HostState } from "./hostState.ts"

/**
 * Whether a message of this term and coordinator counts. A higher term than before begins again: its coordinator has to
 * list the shards, and to be told of them, before anything is leased.
 */
export const obeys = (state: HostState, term: number, by = ""): boolean => {
  if (term <= state.term) return term === state.term && by === state.termBy
  state.term = term
  state.termBy = by
  state.heard = undefined
  for (const hosted of state.shards.values()) {
    hosted.isListed = false
    hosted.isReported = false
    hosted.toldAtMillis = Number.POSITIVE_INFINITY
  }
  return true
}
