/** Writes that are not stored, applied, compacted or backed up. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { notFollowing } from "../../../raft/core/rules/cases.ts"
import { replacing } from "../../../raft/core/wording.ts"
import { commitsNothing, isReplaying, storesNothing, watched } from "../progress.ts"
import { momentMillis, type RqliteRunning, type RqliteView } from "../RqliteFacts.ts"

const noCommit = rule({
  code: "rqlite.noCommit",
  level: "outage",
  detect: (view: RqliteView) => watched(view, commitsNothing).map(({ name }) => ({ members: [name] })),
  summary: ({ members }) => `${listed(members)} leads, but cannot commit: no majority stores its writes`,
  remedy: "check the disks of the other voters",
  page: {
    meaning:
      "The cluster has a leader, but the leader cannot commit, as when the other voters' disks hang or are full.",
    seen: "In the leader's `/status`, the commit index stays behind the end of its log.",
    remedy: "Check the disks of the other voters."
  }
})

const logStuck = rule({
  code: "rqlite.logStuck",
  level: "problem",
  impairs: "copy",
  explains: notFollowing,
  detect: (view: RqliteView) =>
    watched(view, storesNothing).map(({ last, name }) => ({
      members: [name],
      needsSnapshot: (last.health?.lastLogIndex ?? 0) < (view.leader?.answers?.first.health?.lastSnapshotIndex ?? 0)
    })),
  summary: ({ members }) => `${listed(members)} hears from the leader, but stores none of its new entries`,
  remedy: ({ needsSnapshot }, { leader }) =>
    needsSnapshot
      ? `it may need a snapshot; unless one is on its way, read its log and that of ${leader?.name}, check its disk, and try another leader`
      : "unless it has just reconnected, check whether its disk is full or read-only",
  page: {
    meaning: "A node gets the leader's heartbeats, but stores no new entries, as when its disk is full.",
    seen: "In its `/status`, its log is shorter than the leader's, and does not grow.",
    remedy:
      "Check whether its disk is full or read-only. If it is far behind, it needs a snapshot: read its log and the leader's."
  }
})

const blocked = ({ leader, running }: RqliteView) =>
  running
    .filter(({ last }) => last.health === undefined)
    .map(({ id, name }) => ({
      members: [name],
      impairs: "copy" as const,
      // A long write holds every node, and the leader's finding reports it.
      lasts:
        id !== leader?.id && leader?.answers !== undefined && leader.answers.last.health === undefined ? 30_000 : 0,
      fault: `runs, but its database is busy, and ${id === leader?.id ? "all writes wait" : "applies no new writes"}`,
      remedy:
        "if this persists, look for a long write, read or VACUUM, a replay of its log, or another process that locks its SQLite file, and check its disk and processor"
    }))

const replaying = (view: RqliteView) =>
  watched(view, isReplaying).map(({ name }) => ({
    members: [name],
    fault: "leads, but is still applying older entries of its log, so writes wait and reads may be stale",
    remedy:
      "after a start, wait a minute; if it has gained no ground by then, look for slow statements, and check its disk"
  }))

const busy = rule({
  code: "rqlite.busy",
  level: "problem",
  explains: notFollowing,
  detect: (view: RqliteView) => [...blocked(view), ...replaying(view)],
  summary: ({ fault, members }) => `${listed(members)} ${fault}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A long write, read, `VACUUM` or replay of the log holds a node's database. rqlite applies one write at a time, so later writes wait. A long read does the same by holding up a snapshot.",
    seen: "The node's `/status` hangs while its `/nodes` answers, or the leader applies entries more slowly than they were committed.",
    remedy:
      "After a start, wait a minute. Otherwise find the statement, or the other process that locks the SQLite file, and check the node's disk and processor."
  }
})

/** By default rqlite takes a snapshot when the WAL reaches this size, and checks the size every 10 s. */
const walBytesDue = 4 * 2 ** 20
/** So many failures are no chance. */
const snapshotFailuresMax = 3

/**
 * The counters do not say which snapshot came last, and under heavy writes a healthy node passes its thresholds too. So
 * a snapshot that is due counts only where most have failed; elsewhere it must be several times overdue.
 */
const failingSnapshots = ({
  last: { counters, health },
  name
}: RqliteRunning): ReadonlyArray<Detection & { readonly isUnfinished?: boolean }> => {
  if (health === undefined) return []
  const { committed, database, lastSnapshotIndex, snapshotsUnfinished, snapshotThreshold = Infinity } = health
  // No counter shows a snapshot that fails in its last step. Each attempt stays in the store, and one may be in progress.
  if (snapshotsUnfinished > 1) return [{ members: [name], lasts: momentMillis, isUnfinished: true }]
  const entries = (committed - lastSnapshotIndex) / snapshotThreshold
  const wal = (database?.walBytes ?? 0) / walBytesDue
  const { snapshotsFailed = 1, snapshotsTaken = Infinity } = counters ?? {}
  const isOverdue = snapshotsFailed > snapshotsTaken ? entries >= 1 || wal >= 1 : entries > 4 || wal > 8
  return isOverdue && snapshotsFailed > 0
    ? [{ members: [name], lasts: snapshotsFailed < snapshotFailuresMax ? 120_000 : 0 }]
    : []
}

const snapshotsFail = rule({
  code: "rqlite.snapshotsFail",
  level: "problem",
  detect: ({ running }: RqliteView) => running.flatMap(failingSnapshots),
  summary: ({ isUnfinished, members }) =>
    `snapshots fail on ${listed(members)}, so ${isUnfinished === true ? "its log keeps growing, and it may not start again" : "its log and its WAL keep growing"}`,
  remedy: ({ isUnfinished, members }, view) =>
    isUnfinished === true
      ? `take a backup before you restart it, and check its log and its disk; if its snapshots are damaged, ${replacing(view, members)}`
      : "check its log, its free disk space, and whether a long read or a stalled backup holds the database",
  page: {
    meaning:
      "Snapshots fail on a node, so its log or its WAL keeps growing. It is a problem after 2 minutes or 3 failures.",
    seen: "`/status` shows that a snapshot is overdue or unfinished, and `/debug/vars` counts the failures.",
    remedy:
      "Read the node's log, and check its free disk space. End a long read or a stalled backup. If snapshots stay unfinished, take a backup before you restart the node."
  }
})

const backupsFail = rule({
  code: "rqlite.backupsFail",
  level: "problem",
  // Only the leader uploads.
  detect: ({ leader }: RqliteView): ReadonlyArray<Detection> => {
    const { failed = 0, succeeded = 0 } = leader?.answers?.last.counters?.backups ?? {}
    return leader !== undefined && failed > succeeded
      ? [{ members: [leader.name], level: succeeded === 0 ? "problem" : "note" }]
      : []
  },
  summary: ({ members }) => `automatic backups fail on ${listed(members)}`,
  remedy: "check its log, and the destination and credentials in its -auto-backup file",
  page: {
    meaning:
      "Most of the leader's automatic backups have failed since its start. It is a problem if none has succeeded, and otherwise a note.",
    seen: "`/debug/vars` counts the uploads, but does not say which came last.",
    remedy: "Read the leader's log, and check the destination and the credentials in its `-auto-backup` file."
  }
})

export const logRules = [noCommit, logStuck, busy, snapshotsFail, backupsFail]
