/** Connects a contender to the proofs of death on its machine. */
import { Effect, FiberHandle } from "effect"

import type { Death, ProofTerms } from "../../deaths/core/proofName.ts"
import { DeathProofs } from "../../deaths/DeathProofs.ts"
import { LeaseStore } from "../../stores/LeaseStore.ts"
import { proofOf } from "./core/leaseContenderState.ts"

/** Nobody restores a SQLite file under running processes, so there a proof needs no time limit. */
export const leaseProofTerms = ({ system }: LeaseStore["Service"], ttlMillis: number): ProofTerms => ({
  topic: "lease",
  validMillis: system === "sqlite" ? Infinity : 2 * ttlMillis
})

/**
 * Watches one holder at a time, until the scope closes.
 *
 * Suppose that only a crashes when it leads. If each of its restarts took the lease at once, the healthy b would never
 * lead. So the second death on probation in a row is not reported, and its proof is removed. On SQLite, b runs on this
 * machine and has done that already, so a restart that still finds the proof is alone.
 */
export const makeHolderWatch = Effect.fnUntraced(function* (
  onDeath: (holder: string, death: Death) => Effect.Effect<void>
) {
  const witness = yield* DeathProofs
  const isLocal = (yield* LeaseStore).system === "sqlite"
  const watching = yield* FiberHandle.make()
  let watched: string | undefined
  let proven: Death | undefined
  return {
    /**
     * Call it with the other holder that was last read, or with undefined if there is none. Once the store no longer
     * names a dead holder, its proof could only mislead after a restore, and is removed.
     */
    watch: (holder: string | undefined): Effect.Effect<unknown> => {
      if (holder === watched) return Effect.void
      watched = holder
      const proof = holder === undefined ? undefined : proofOf(holder)
      const spent = proven
      proven = undefined
      const forget = spent === undefined ? Effect.void : witness.forget(spent)
      if (holder === undefined || proof === undefined) return forget
      // In a fiber of its own, because the report waits for the step that calls this.
      const report = Effect.flatMap(witness.watch(proof), (death) => {
        if (death === undefined || watched !== holder) return Effect.void
        if (death.isRepeated && !(isLocal && death.isBeforeStart)) return witness.forget(death)
        proven = death
        return onDeath(holder, death)
      })
      return Effect.andThen(forget, FiberHandle.run(watching, Effect.interruptible(report)))
    }
  }
})
