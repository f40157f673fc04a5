/** Whether a node's log advanced between its first and its latest response. */
import { momentMillis, type RqliteRunning, type RqliteView } from "./RqliteFacts.ts"

type Test = (member: RqliteRunning, view: RqliteView) => boolean

/** Heartbeats need no disk, so a leader stays in office while its followers can store nothing. */
export const commitsNothing: Test = ({ first, id, last }, { leader }) =>
  id === leader?.id && last.health !== undefined && last.health.committed < (first.health?.lastLogIndex ?? 0)

/** The leader applies entries in order, so new writes wait behind old ones. */
export const isReplaying: Test = ({ first, id, last }, { leader }) =>
  id === leader?.id && (last.log?.applied ?? Infinity) < (first.log?.committed ?? 0)

/**
 * After a failure, the leader waits for up to 10 s before it sends entries to a node again. Until then, a restarted
 * node has no commit index.
 */
const startMillisMax = 15_000

/** A follower hears from the leader, lacks entries, and gains none. */
export const storesNothing: Test = ({ first, id, last: { health, leader: followed } }, { leader }) => {
  if (health === undefined || leader === undefined || followed !== leader.id || id === leader.id) return false
  // An installed snapshot does not raise the log's last index.
  const isStuck =
    health.lastLogIndex === first.health?.lastLogIndex &&
    Math.max(health.lastLogIndex, health.lastSnapshotIndex) < (leader.answers?.first.health?.lastLogIndex ?? 0)
  return isStuck && (health.committed > 0 || (health.uptimeMillis ?? Infinity) > startMillisMax)
}

/** The nodes that meet the test, and whose answers lie far enough apart. Otherwise a write in flight would meet it too. */
export const watched = (view: RqliteView, test: Test): ReadonlyArray<RqliteRunning> =>
  view.running.filter((member) => (member.millisBetween ?? 0) >= momentMillis && test(member, view))
