/** Fails over through the `handOver` of an engine's session, and shares the handovers that failed with the other agents. */
import type { ReplicaGroup } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { failedLabel, hasFailure, withFailure } from "../../../engines/core/failedHandOvers.ts"
import type { PrimariesHost } from "../../../engines/EnginePrimaries.ts"
import type { Move } from "../../../engines/HandOver.ts"
import { noteFailedHandOver } from "../../../engines/noteFailedHandOver.ts"
import { type LeaderWatch, primariesIn } from "./watchLeaders.ts"

export const makeHandOvers = Effect.fnUntraced(function* (session: PrimariesHost["session"], watch: LeaderWatch) {
  const membership = yield* Membership
  /** A local copy of the label, because the agent's tags may leave no room for it. */
  let failed: string | undefined

  const run = Effect.fnUntraced(function* (move: Move) {
    const { group } = move
    const warnings: Array<string> = []
    const warn = (sentence: string) => Effect.map(Effect.logWarning(sentence), () => void warnings.push(sentence))
    const handOver = session().handOver?.run({ ...move, warn }) ?? Effect.die("the session has no handOver")
    const leader = yield* Effect.tapError(handOver, ({ detail, kind }) => {
      if (kind !== "unknown") return Effect.void
      failed = withFailure(failed, group)
      return noteFailedHandOver(membership, group, detail)
    })
    yield* watch.refresh
    const term = primariesIn(watch.latest()).find(({ name }) => name === group.name)?.term
    return { leader, term, note: warnings.length === 0 ? undefined : warnings.join("; ") }
  })

  return {
    run,
    check: (move: Move) => session().handOver?.check?.(move) ?? Effect.succeed([]),
    /** Whether any agent has paused the group's current primary for a handover that failed. */
    hasFailed: (group: ReplicaGroup) =>
      Effect.map(membership.members, (members) =>
        [failed, ...members.map(({ metadata }) => metadata[failedLabel])].some((label) => hasFailure(label, group))
      )
  }
})
