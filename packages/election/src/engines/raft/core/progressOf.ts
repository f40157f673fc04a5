/** What the leader reports about members that are not responding. */
import type { LeaderReport } from "../RaftSurvey.ts"

/** What the leader knows of a member. */
export type Progress = "keepsUp" | "lags" | "getsSnapshot" | "snapshotsFail"

/**
 * A member keeps up if it has stored all that was committed, and has sent messages since. Without writes, a member that
 * hangs has every entry too.
 */
export const progressOf = ({ after, before, committed, members }: LeaderReport): ReadonlyMap<string, Progress> => {
  const isHeard = (id: string) => (after?.receivedBytes.get(id) ?? 0) > (before?.receivedBytes.get(id) ?? Infinity)
  const progress = new Map<string, Progress>()
  for (const [id, { match, state }] of Object.entries(members)) {
    const isFailing = (after?.failedSnapshots.get(id) ?? 0) > (before?.failedSnapshots.get(id) ?? 0)
    if (committed !== undefined && match < committed)
      progress.set(id, isFailing ? "snapshotsFail" : state === "StateSnapshot" ? "getsSnapshot" : "lags")
    else if (committed !== undefined && isHeard(id)) progress.set(id, "keepsUp")
  }
  return progress
}
