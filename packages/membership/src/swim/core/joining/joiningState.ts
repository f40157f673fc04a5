/** The progress of a node's last join, and of its leave. */
import type { SeedFailure } from "./seedFailure.ts"

export interface JoiningState {
  seeds: ReadonlyArray<string>
  /** Whether a seed has responded to the last join. */
  isAnswered: boolean
  /** The decisive failure among the seeds of the last join. */
  failure: SeedFailure | undefined
  /** The exchanges of a join whose closing push waits for the identity check. */
  readonly heldExchanges: Array<number>
}

export interface LeavingState {
  /** When the node stops waiting for its departure to be gossiped. */
  endsAtMillis: number
  /** The departure was gossiped, or the time for that is over. The node now only waits for the news to spread. */
  isGossiped: boolean
}

export const startJoining = (): JoiningState => ({
  seeds: [],
  isAnswered: false,
  failure: undefined,
  heldExchanges: []
})

export const startLeaving = (): LeavingState => ({ endsAtMillis: Infinity, isGossiped: false })
