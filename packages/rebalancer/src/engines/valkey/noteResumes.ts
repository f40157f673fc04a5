/**
 * Notices migrations that go on at the servers though this process does not follow them: one that stopped, or a person,
 * began them.
 */
import { Effect } from "effect"

import type { ClusterView } from "./core/clusterView.ts"
import { stepIn } from "./core/migrationSteps.ts"
import { hasEnded } from "./core/replies.ts"
import { countResume } from "./migrationMetrics.ts"

/** Counts each such migration once. Call it with what was seen while this process moved nothing. */
export const makeNoteResumes = (): ((view: ClusterView) => Effect.Effect<void>) => {
  const known = new Set<string>()
  return ({ primaries }) =>
    Effect.forEach(
      primaries.flatMap(({ migrations }) => migrations),
      (job) => {
        if (job.operation !== "EXPORT" || hasEnded(job) || known.has(job.name)) return Effect.void
        known.add(job.name)
        return countResume(stepIn(job.state))
      },
      { discard: true }
    )
}
