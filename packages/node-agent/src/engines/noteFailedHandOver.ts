import type { ReplicaGroup } from "@coterie/election"
import type { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { setLabel } from "../peers/memberLabels.ts"
import { failedLabel, withFailure } from "./core/failedHandOvers.ts"

/**
 * Logs a handover that paused writes and failed, because its caller may be gone, and tells the other agents not to
 * repeat it.
 */
export const noteFailedHandOver = Effect.fnUntraced(function* (
  membership: Membership["Service"],
  group: ReplicaGroup,
  detail: string
) {
  yield* Effect.logError("a handover failed", { group: group.name, detail })
  const own = (yield* membership.members).find(({ id }) => id === membership.self)
  yield* setLabel(membership, failedLabel, withFailure(own?.metadata[failedLabel], group))
})
