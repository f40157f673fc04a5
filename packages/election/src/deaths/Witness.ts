/** The model of `DeathProofs`. */
import { Effect, type Scope, Stream } from "effect"

import type { Death, ProofTerms } from "./core/proofName.ts"

/** A run's own proof. */
export interface OfferedProof {
  /** Store or send it with whatever the run holds. It has at most 72 digits, lower-case letters and hyphens. */
  readonly name: string
  /** Call it whenever a lease is granted or renewed, before the run relies on that. */
  readonly renew: () => void
  /**
   * Says for how long the run has held its lease, or with undefined that it holds none. It sets `Death.wasSettled`.
   * `isRetrying` says that the previous holder died on probation, and sets `Death.isRepeated`.
   */
  readonly hold: (heldMillis: number | undefined, isRetrying?: boolean) => void
}

/** What a process can prove about the others on its machine, and lets them prove. No method fails. */
export interface Witness {
  /**
   * Lets the others prove the death of this process, until the scope closes. Call it before the run can get a lease.
   * Undefined where no proof can be made.
   */
  readonly offer: (terms: ProofTerms) => Effect.Effect<OfferedProof | undefined, never, Scope.Scope>
  /** The death, if it is proven now and the proof still counts. */
  readonly check: (proof: string) => Effect.Effect<Death | undefined>
  /** Waits for the death. Returns undefined once it is clear that this machine will not prove it. */
  readonly watch: (proof: string) => Effect.Effect<Death | undefined>
  /** The deaths of a topic on this machine, once each: those that still count, and then each new one. */
  readonly deaths: (topic: string) => Stream.Stream<Death>
  /** Removes the proof of a dead run that holds nothing any more, so that a restored store cannot use it again. */
  readonly forget: (death: Death) => Effect.Effect<void>
}

/** Offers no proof, and proves nothing. */
export const noWitness: Witness = {
  offer: () => Effect.undefined,
  check: () => Effect.undefined,
  watch: () => Effect.undefined,
  deaths: () => Stream.never,
  forget: () => Effect.void
}
