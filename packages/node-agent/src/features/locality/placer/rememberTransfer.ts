/** Writes the transfers that locality made into the history of leaders. */
import type { Decision, LocalityAction } from "@coterie/locality"
import { Effect } from "effect"

import { causeOf } from "../../groups/core/leaderChanges.ts"
import type { Groups } from "../../groups/Groups.ts"

/** Writes into the history who leads a group after a transfer by this agent, with the time of the transfer. */
export const rememberTransfer = Effect.fnUntraced(function* (
  { history, observer }: Groups["Service"],
  { action, group, leader: from }: Decision
) {
  const next = action._tag === "Transfer" ? newLeader(action) : undefined
  if (next === undefined) return
  const cause = causeOf({ group, ...next }, yield* observer.ownHandOvers)
  yield* history.record([{ group, ...(from === undefined ? {} : { from }), ...next, ...(cause && { cause }) }])
})

const newLeader = ({ outcome, target }: Extract<LocalityAction, { readonly _tag: "Transfer" }>) => {
  if (outcome._tag !== "moved" && outcome._tag !== "movedElsewhere") return undefined
  const { term } = outcome
  return {
    to: outcome._tag === "moved" ? target : outcome.leader,
    ...(term === undefined ? {} : { term })
  }
}
