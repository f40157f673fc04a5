/** Why this agent hands a group over by itself, and whether operators allow that now. */
import { ConsensusError, NotEligible } from "@coterie/election"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { Health } from "../../../Health.ts"
import { pinnedReplica } from "../../drain/core/pins.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { LeaderCause } from "../../groups/history/LeaderChange.ts"

/**
 * The node is draining, the group returns to its pin, or the place is better. Only a drain goes on without the agents'
 * leader: this node's copy of the overrides is empty after a restart, and does not show whose turn it is.
 */
export const makeTransferCause = Effect.gen(function* () {
  const health = yield* Health
  const { current, decisions } = yield* Overrides
  return Effect.fnUntraced(function* (
    group: string,
    to: string | undefined
  ): Effect.fn.Return<LeaderCause, ConsensusError> {
    if ((yield* health.drainState)._tag !== "Serving") return { kind: "drain" }
    const known = yield* current
    const detail = yield* Effect.match(decisions?.read ?? current, {
      onSuccess: (stored) => objectionTo(group, known, stored),
      onFailure: ({ detail }) => `the drains, pauses and restarts are not known: ${detail}`
    })
    if (detail !== undefined) {
      const reason = new NotEligible({ target: to ?? "another voter", detail })
      return yield* new ConsensusError({ group, operation: "transfer", reason })
    }
    const isPinned = to !== undefined && pinnedReplica(known.pins, group) === to
    return isPinned ? { kind: "pin", reason: `an operator pinned it to ${to}` } : { kind: "locality" }
  })
})

/** What the leader has stored against a move that was planned with the `known` overrides. */
const objectionTo = (group: string, known: Decided, stored: Decided): string | undefined => {
  if (stored.paused !== null) return "operators paused the agents"
  const hasMissed =
    stored.drained.some((node) => !known.drained.includes(node)) ||
    pinnedReplica(stored.pins, group) !== pinnedReplica(known.pins, group)
  return hasMissed ? "the move was planned before this agent heard of a drain or a pin" : undefined
}
