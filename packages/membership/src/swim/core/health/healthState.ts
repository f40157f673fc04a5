/** What a node knows of its own health: whether it is slow, is cut off, or has stalled. */

/** How a probe round ended. */
export interface ProbeOutcome {
  readonly slot: number
  readonly failed: boolean
  /** How many helpers were asked, and so how many nacks a failed round should have received. */
  readonly expected: number
  readonly nacks: number
}

export interface HealthState {
  /** Lifeguard's local health score, from 0 (healthy) to `awarenessMax - 1`. */
  awareness: number
  /** The outcomes of the last four rounds at most, newest last. */
  readonly outcomes: Array<ProbeOutcome>
  isolated: boolean
  /** A stall that was noticed. Deadlines are extended once the packets that wait in the sockets have been read. */
  stall: { readonly noticedAtMillis: number; beganAtMillis: number } | undefined
  /** Deadlines have been extended for every stall before this time. */
  compensatedUntilMillis: number
  /** After a long stall, a reported death counts only as a suspicion until this time. */
  oldNewsUntilMillis: number
  /** After a long stall, this node declares no member dead until this time, so that a push/pull can finish first. */
  verdictsHeldUntilMillis: number
}

export const startHealth = (nowMillis: number): HealthState => ({
  awareness: 0,
  outcomes: [],
  isolated: false,
  stall: undefined,
  compensatedUntilMillis: nowMillis,
  oldNewsUntilMillis: nowMillis,
  verdictsHeldUntilMillis: nowMillis
})
