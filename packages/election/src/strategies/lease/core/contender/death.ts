/**
 * What a waiting contender may do with the lease of a holder whose death is proven.
 *
 * Usually it releases the lease in the dead holder's name, so that any contender can take it. But a holder that died
 * soon after it took the lease may have died of its work, which would end the next leader too. Only a process that has
 * started since the death takes such a lease early, and it does not release it first.
 *
 * Suppose that a dies, b takes over, and the store is restored to when a led. Then a's death says nothing about b. So a
 * proof does not count while the store is known to have gone back.
 */
import type { Death } from "../../../../deaths/core/proofName.ts"
import type { Lease } from "../../../../stores/LeaseStore.ts"

/** The proven death of a holder. Times are on this node's clock. */
export interface ProvenDeath extends Pick<Death, "isBeforeStart" | "wasSettled"> {
  readonly holder: string
  /** When this node learnt of it. */
  readonly atMillis: number
  /** When the proof stops counting. */
  readonly untilMillis: number
}

/** What the rule needs of a contender's state. */
interface Knowledge {
  readonly death?: ProvenDeath | undefined
  readonly observation: { readonly lease: Lease | undefined; readonly lostUntilMillis?: number } | undefined
  readonly highestEpoch: number
}

/** The death of the holder that was last read, if the lease may be ended for it. */
export const usableDeath = (state: Knowledge): ProvenDeath | undefined => {
  const { death, highestEpoch, observation } = state
  const lease = observation?.lease
  if (death === undefined || lease?.holder !== death.holder) return undefined
  // A store that has lost a lease shows the last one that it knew, with a `seq` of 0.
  const wentBack = observation?.lostUntilMillis !== undefined || lease.epoch < highestEpoch || lease.seq === 0
  return wentBack || !(death.wasSettled || death.isBeforeStart) ? undefined : death
}
