/** What a lone voter's process leaves to the next, and learns of the last. The rule is in `core/provenDeath.ts`. */
import { Effect } from "effect"

import type { Death } from "../../deaths/core/proofName.ts"
import { DeathProofs } from "../../deaths/DeathProofs.ts"
import type { LeasedQuorumState } from "./core/leasedQuorumState.ts"
import { isAlone } from "./core/provenDeath.ts"
import type { VotedUnder } from "./core/votedUnder.ts"
import type { PromiseStore } from "./PromiseStore.ts"

/** The death of the last run that voted, if this process may use it. */
export const lastVotersDeath = Effect.fnUntraced(function* (
  voted: VotedUnder | undefined
): Effect.fn.Return<Death | undefined> {
  const death = voted?.proof === undefined ? undefined : yield* (yield* DeathProofs).check(voted.proof)
  return death !== undefined && (death.isBeforeStart || death.wasSettled) ? death : undefined
})

/** Run it once the node takes no further step. After a failure, the next process just waits. */
export const recordRelease = Effect.fnUntraced(
  function* (store: PromiseStore["Service"], state: LeasedQuorumState) {
    const { acceptor, hasVoted, role, self } = state
    if (!hasVoted || role._tag === "Holder" || !isAlone(self, state.members)) return
    const voted = yield* store.loadVoted ?? Effect.undefined
    if (voted !== undefined) yield* store.save(acceptor.promised, { ...voted, proof: undefined, hasReleased: true })
  },
  (recording) => Effect.ignoreCause(recording)
)
