/** Reinterprets a decision given the current leader, because the decision may predate the last change of leader. */
import type { PlacementDecision, LocalityAction } from "../../PlacementDecision.ts"
import type { GroupStatus } from "../engineReading.ts"
import { whyNotOurs } from "./ownership.ts"

/** The decision if its leader still leads, or leads because of it; else what holds until the group is evaluated again. */
export const asOfNow = (decision: PlacementDecision, status: GroupStatus): PlacementDecision => {
  const { leader, self, term } = status
  if (decision.leader === leader && decision.term === term) return decision
  if (decision.action._tag === "Transfer" && leaderAfter(decision.leader, decision.action) === leader) return decision
  const reason = whyNotOurs(status) ?? ({ _tag: "settling" } as const)
  return { ...decision, self, leader, term, row: {}, scores: undefined, action: { _tag: "Stay", reason } }
}

const leaderAfter = (
  before: string | undefined,
  { outcome, target }: Extract<LocalityAction, { readonly _tag: "Transfer" }>
): string | undefined => {
  switch (outcome._tag) {
    case "moved":
      return target
    case "movedElsewhere":
      return outcome.leader
    case "unchanged":
    case "failed":
      return before
    case "unknown":
      return undefined
  }
}
