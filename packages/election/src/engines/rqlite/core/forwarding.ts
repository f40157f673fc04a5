/**
 * Whether the requests that a follower forwards keep failing. rqlite counts them since its start, so only a rise shows
 * a fault.
 */
import type { RqliteRunning, RqliteView } from "./RqliteFacts.ts"

/** Forwarded requests also fail for a moment during a transfer. */
const watchMillis = 1000

/** How many more of them have failed than passed since its first response, under the present leader. */
const surplusOf = ({ first, last }: RqliteRunning, { leader }: RqliteView): number => {
  const before = first.counters?.forwarded
  const now = last.counters?.forwarded
  if (before === undefined || now === undefined || leader === undefined) return 0
  const isSteady = first.runId === last.runId && first.leader === leader.id && last.leader === leader.id
  return isSteady ? now.failed - before.failed - (now.passed - before.passed) : 0
}

/** One failure is chance. rqlite counts neither bad SQL nor a request that the follower refuses itself. */
export const failsToForward = (member: RqliteRunning, view: RqliteView): boolean =>
  (member.millisBetween ?? 0) >= watchMillis && surplusOf(member, view) > 1

/**
 * Whether to ask again: once if any forwarded request has ever failed, and for longer if most have, or if they still
 * do.
 */
export const mayFailToForward = (member: RqliteRunning, view: RqliteView): boolean => {
  const { id, last, millisBetween } = member
  const { failed = 0, passed = 0 } = last.counters?.forwarded ?? {}
  if (failed === 0 || id === view.leader?.id) return false
  return (
    millisBetween === undefined || (millisBetween < watchMillis && (failed > passed || surplusOf(member, view) > 0))
  )
}
