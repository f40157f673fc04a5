/** What keeps the loop from balancing the whole cluster, whatever the plan says. */
import { fewOf } from "@coterie/election/rules"
import { logSeldom } from "@coterie/membership/logSeldom"
import { Effect } from "effect"

import { listUndone } from "../planner/core/model/backlog.ts"
import type { ClusterSnapshot } from "../planner/core/model/snapshot.ts"
import { sayUnreadable } from "../planner/core/model/unmet.ts"
import { sayBackoff } from "./core/failures.ts"

/** Logs a warning for each obstacle, and returns a clause for each. */
export const warnOfObstacles = Effect.fnUntraced(function* (
  snapshot: ClusterSnapshot
): Effect.fn.Return<ReadonlyArray<string>> {
  const undone = listUndone(snapshot)
  const obstacles = [
    {
      warning:
        "Some shards have too few or too many replicas; give the MigrationDispatcher addReplica and dropReplica, or change them yourself",
      detail: undone.length > 0 ? `the dispatcher cannot ${fewOf(undone)}` : undefined,
      shards: undone.length
    },
    {
      warning: "Some steps keep failing; the loop plans around them, and will try them again later",
      detail: sayBackoff(snapshot)
    },
    {
      warning: "A load cannot be read; the Placement must report a finite number of at least 0",
      detail: sayUnreadable(snapshot)
    }
  ]
  for (const { warning, ...fields } of obstacles)
    if (fields.detail !== undefined)
      yield* Effect.logWarning(warning).pipe(Effect.annotateLogs(fields), logSeldom(warning))
  return obstacles.flatMap(({ detail }) => detail ?? [])
})
