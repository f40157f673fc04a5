/** The state of push/pull synchronisation: the open exchanges, and what decides when the next one is opened. */
import type { SyncRequest } from "../messages.ts"

/** A push/pull that this node has opened. */
export interface Exchange {
  readonly address: string
  readonly reason: "periodic" | "join" | "heal" | "seed" | "stall" | "differs"
  readonly request: SyncRequest
  /** The slots of the entries in the peer's response. */
  readonly seen: Set<number>
  /** The slots in `seen` for which this node has a newer fact than the peer. */
  readonly better: Set<number>
  readonly endsAtMillis: number
}

export interface SyncState {
  /** By the exchange's number. */
  readonly exchanges: Map<number, Exchange>
  /** How many exchanges this node has opened, which is also the number of the last one. */
  exchangeCount: number
  /**
   * After a join or a healed partition, push/pulls are more frequent. This is the interval that follows the next one.
   * It doubles each time, and is infinite once it has reached the usual period.
   */
  earlyIntervalMillis: number
  /** The comparison of this node's view with the hashes in acks. */
  readonly comparison: {
    /** Consecutive acks whose hash differed. */
    mismatches: number
    lastMismatchAtMillis: number
    /** How long mismatches will open no push/pull after they have opened the next one. */
    backoffMillis: number
    backoffUntilMillis: number
  }
  /** By seed address: the id of the member that last responded there. */
  readonly seedIds: Map<string, string>
}

export const startSync = (): SyncState => ({
  exchanges: new Map(),
  exchangeCount: 0,
  earlyIntervalMillis: Infinity,
  comparison: { mismatches: 0, lastMismatchAtMillis: -Infinity, backoffMillis: 0, backoffUntilMillis: -Infinity },
  seedIds: new Map()
})
