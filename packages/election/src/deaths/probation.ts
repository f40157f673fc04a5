/** Tells a run's proof when its lease has been held for long enough that a crash cannot be blamed on it. */
import { probationMillis } from "./core/proofName.ts"
import type { OfferedProof } from "./Witness.ts"

export const makeProbation = (proof: OfferedProof | undefined) => {
  let endsAtMillis: number | undefined
  let isSettled = false
  return {
    /** Call it after each step of the election, before anything is sent. `isRetrying` is that of `hold`. */
    note: (isHolding: boolean, nowMillis: number, isRetrying = false): void => {
      if (proof === undefined) return
      endsAtMillis = isHolding ? (endsAtMillis ?? nowMillis + probationMillis) : undefined
      isSettled = nowMillis >= (endsAtMillis ?? Infinity)
      const heldMillis = isSettled ? probationMillis : 0
      proof.hold(isHolding ? heldMillis : undefined, isHolding && isRetrying)
    },
    /** When the election must take a step for this, or infinity. */
    dueAtMillis: (): number => (isSettled ? Infinity : (endsAtMillis ?? Infinity))
  }
}
