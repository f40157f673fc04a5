/** One proof for many short elections, such as the ticks of jobs, so that a process needs one socket for all of them. */
import { Effect, type Scope } from "effect"

import { probationMillis, type ProofTerms } from "./core/proofName.ts"
import { DeathProofs } from "./DeathProofs.ts"
import type { Witness } from "./Witness.ts"

/** A dead process may have held further leases by the same proof, so it is kept. */
const forget = () => Effect.void

/** A witness whose every offer is the same proof. That proof is settled while none of its leases is on probation. */
export const shareProof = Effect.fnUntraced(function* (
  terms: ProofTerms
): Effect.fn.Return<Witness, never, Scope.Scope> {
  const witness = yield* DeathProofs
  const proof = yield* witness.offer(terms)
  if (proof === undefined) return { ...witness, offer: () => Effect.undefined, forget }
  /** For each lease on probation, whether it is a retry. */
  const young = new Map<object, boolean>()
  const offer = Effect.sync(() => {
    const user = {}
    const hold = (heldMillis: number | undefined, isRetrying = false): void => {
      if (heldMillis !== undefined && heldMillis < probationMillis) young.set(user, isRetrying)
      else young.delete(user)
      proof.hold(young.size > 0 ? 0 : probationMillis, young.values().some(Boolean))
    }
    return { ...proof, hold }
  })
  return {
    ...witness,
    offer: () => Effect.acquireRelease(offer, ({ hold }) => Effect.sync(() => hold(undefined))),
    forget
  }
})
