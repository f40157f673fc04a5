/** What only rqlite can know to be wrong. Read in rqlite 8.43.4, and checked against recorded answers of 10.2.7. */
import type { EngineReading, Finding, Unchecked } from "../../../EngineReading.ts"
import { type ClusterView, clusterView, type RunningMember } from "../../raft/core/clusterView.ts"
import { judgeSurvey } from "../../raft/core/judgeSurvey.ts"
import { type EngineVerdict, linkFault, listed, namesOf, replacing } from "../../raft/core/raftReading.ts"
import type { RqliteState, RqliteSurvey } from "../RqliteSurvey.ts"
import { clusterFindings, recovery } from "./clusterFindings.ts"
import { divergenceFindings, mayDiverge } from "./divergence.ts"
import { judgeData } from "./judgeData.ts"

type View = ClusterView<RqliteState>
type Member = RunningMember<RqliteState>

/** A rule that a healthy cluster meets for a moment counts only if it still holds at this look. */
const looksMin = 3

/** The reading of one cluster. */
export const judgeRqliteSurvey = (group: string, survey: RqliteSurvey): EngineReading => {
  const view = clusterView(survey)
  return judgeSurvey(group, { survey, view }, judgeRqlite(view), survey.data && judgeData(view, survey.data))
}

/** Judges a cluster. */
export const judgeRqlite = (view: View): EngineVerdict => {
  const whole = clusterFindings(view)
  return {
    engine: "rqlite",
    series: /\d+/,
    recovery,
    findings: [
      ...whole,
      ...(whole.some(({ impairs }) => impairs === "view") ? [] : cannotForward(view)),
      ...view.running.flatMap((member) =>
        [...(member.last.looks.count >= looksMin ? passing : []), ...lasting].flatMap(
          (rule): ReadonlyArray<Finding> => {
            const found = rule(member, view)
            return found === undefined ? [] : [{ ...found, members: [member.name] }]
          }
        )
      ),
      ...divergenceFindings(view)
    ],
    unchecked: unchecked(view)
  }
}

const unchecked = ({ running }: View): ReadonlyArray<Unchecked> => {
  const blind = running.filter(({ last }) => last.counters === undefined)
  return [
    ...(blind.length === 0
      ? []
      : [{ what: `failed writes and backups of ${listed(namesOf(blind))}`, needs: "GET /debug/vars" }]),
    ...(running.some(({ last }) => last.counters?.reaped !== undefined)
      ? [
          {
            what: "nodes that rqlite has reaped, which serve stale reads if they still run",
            needs: "a check at each node's URL"
          }
        ]
      : []),
    {
      what: "whether your own statements succeed: their logins and rights, also when forwarded, SQLite's limits, PRAGMAs and full-text indexes, a full disk, and queued writes",
      needs: "their own errors"
    }
  ]
}

/** Whether something looks wrong that may pass in a moment. */
export const isUnsureOfRqlite = (view: View): boolean =>
  mayDiverge(view) ||
  // Only further looks show whether a leader that no node can connect to still sends heartbeats.
  view.running.some(
    (member) => isCutFromLeader(member) || passing.some((rule) => rule(member, view) !== undefined)
  )

type Rule = (member: Member, view: View) => Omit<Finding, "members"> | undefined

/** Heartbeats need no disk, so a leader stays in office while its followers can store nothing. */
const noCommit: Rule = ({ first, id, last, name }, { leader }) =>
  id === leader?.id && last.health !== undefined && last.health.committed < (first.health?.lastLogIndex ?? 0)
    ? {
        code: "rqlite.noCommit",
        level: "outage",
        summary: `${name} leads, but cannot commit: no majority stores its writes`,
        remedy: "check the disks of the other voters"
      }
    : undefined

/** The leader applies entries in order, so new writes wait behind old ones. */
const replaying: Rule = ({ first, id, last, name }, { leader }) =>
  id === leader?.id && (last.log?.applied ?? Infinity) < (first.log?.committed ?? 0)
    ? {
        code: "rqlite.busy",
        level: "problem",
        summary: `${name} leads, but is still applying older entries of its log, so writes wait and reads may be stale`,
        remedy: "after a start, wait; if it gains no ground, look for slow statements, and check its disk"
      }
    : undefined

/** After a failure, the leader waits for up to 10 s before it sends entries to a node again. Until then, a restarted node has no commit index. */
const startMillisMax = 15_000

const logStuck: Rule = ({ first, id, last: { health, leader: followed }, name }, { leader }) => {
  if (health === undefined || leader === undefined || followed !== leader.id || id === leader.id)
    return undefined
  const isStuck =
    health.lastLogIndex === first.health?.lastLogIndex &&
    health.lastLogIndex < (leader.answers?.first.health?.lastLogIndex ?? 0)
  return isStuck && (health.committed > 0 || (health.uptimeMillis ?? Infinity) > startMillisMax)
    ? {
        code: "rqlite.logStuck",
        impairs: "copy",
        level: "problem",
        summary: `${name} hears from the leader, but stores none of its new entries`,
        remedy: stuckLogRemedy(health.lastLogIndex, leader)
      }
    : undefined
}

const stuckLogRemedy = (index: number, { answers, name }: View["members"][number]): string =>
  index < (answers?.first.health?.lastSnapshotIndex ?? 0)
    ? `it may need a snapshot; unless one is on its way, read its log and that of ${name}, check its disk, and try another leader`
    : "unless it has just reconnected, check whether its disk is full or read-only"

const isCutFromLeader = ({ id, last: { leader = id, links } }: Member) =>
  leader !== id && (links.get(leader) ?? "up") !== "up"

/** A write has failed, so the connection had been open. */
const deadConnections = {
  why: " (broken pipe: its pooled connections are dead, as after the leader's restart)",
  remedy: "each of them fails one request, so check again, or restart the node that has them"
}

/** The leader's own connections carry the log, so a cut in the other direction leaves a node up to date. */
const cannotForward = ({ leader, running }: View): ReadonlyArray<Finding> => {
  const cut = running.filter(
    (member) =>
      member.last.looks.count >= looksMin && member.last.leader === leader?.id && isCutFromLeader(member)
  )
  const link = leader && cut[0]?.last.links.get(leader.id)
  if (leader === undefined || link === undefined || link === "up") return []
  const { remedy, why } = link.detail.includes("broken pipe")
    ? deadConnections
    : linkFault(link, leader.peerAddress)
  // Its heartbeats show that it runs, though no node can name its URL.
  const isHeard = leader.isHeard === true && leader.silence?.isOfPeerPort === true
  return [
    {
      code: "rqlite.cannotForward",
      level: "problem",
      members: namesOf(isHeard ? [...cut, leader] : cut),
      cause: isHeard ? link.cause : undefined,
      summary: `${listed(namesOf(cut))} cannot connect to the leader ${leader.name} at ${leader.peerAddress}${why}, so writes and default reads, which need forwarding, fail there`,
      remedy
    }
  ]
}

const unreached: Rule = ({ id, name, peerAddress, state }, { leader }) => {
  const link = leader?.answers?.last.links.get(id) ?? "up"
  if (state !== "cutOff" || link === "up") return undefined
  const { remedy, why } = linkFault(link, peerAddress)
  return {
    code: "rqlite.linkDown",
    level: "problem",
    summary: `${name} runs, but does not follow the leader ${leader?.name}, which cannot connect to it at ${peerAddress}${why}`,
    remedy
  }
}

const notReady: Rule = ({ id, last, name }, { leader }) =>
  last.leader !== undefined && last.health?.isReady === false
    ? {
        code: "rqlite.notReady",
        impairs: "copy",
        level: id === leader?.id ? "outage" : "problem",
        summary: `${name} has a leader, but is not ready for requests`,
        remedy: "wait for its automatic restore to end, or check its log"
      }
    : undefined

const openTransaction: Rule = ({ first, id, last, name }, { leader }) =>
  id === leader?.id && [first, last].every(({ health }) => health?.database?.isInTransaction === true)
    ? {
        code: "rqlite.openTransaction",
        level: "outage",
        summary: `a client has sent BEGIN and left the transaction open on ${name}, so no read sees later writes`,
        remedy: "send COMMIT to keep these writes, or ROLLBACK to drop them"
      }
    : undefined

const databaseUnreadable: Rule = ({ last, name }, view) =>
  last.health !== undefined && last.health.database === undefined
    ? {
        code: "rqlite.databaseUnreadable",
        impairs: "copy",
        level: "problem",
        summary: `${name} cannot query its SQLite database`,
        remedy: `check its log, its disk and its limit of file descriptors, and restart it; if that does not help, ${replacing(view, [name])}`
      }
    : undefined

/** Another program that closes the database deletes the WAL. The node goes on with the deleted file, so nothing fails until it restarts. */
const walLost: Rule = ({ first, last, name }, view) =>
  [first, last].every(({ health }) => health?.database?.lacksWal === true)
    ? {
        code: "rqlite.walLost",
        impairs: "copy",
        level: "problem",
        summary: `the WAL file of ${name} is gone, as after another program has opened its SQLite file, so a restart may lose rows there`,
        remedy: `keep other programs away from that file; ${replacing(view, [name])}`
      }
    : undefined

/** No counter shows a snapshot that fails in its last step. Each attempt stays in the store, and one may be under way. */
const snapshotsUnfinished: Rule = ({ first, last, name }, view) =>
  [first, last].every(({ health }) => (health?.snapshotsUnfinished ?? 0) > 1)
    ? {
        code: "rqlite.snapshotsFail",
        level: "problem",
        summary: `snapshots fail on ${name}, so its log keeps growing, and it may not start again`,
        remedy: `take a backup before you restart it, and check its log and its disk; if its snapshots are damaged, ${replacing(view, [name])}`
      }
    : undefined

/** A node that has moved can still win an election, because its own connections work. */
const leaderMoved: Rule = ({ id, last: { health }, name, peerAddress }, { leader, members, running }) =>
  id === leader?.id &&
  (health?.raftAddress ?? peerAddress) !== peerAddress &&
  running.some(({ last }) => (last.links.get(id) ?? "up") !== "up")
    ? {
        code: "rqlite.addressChanged",
        level: "problem",
        summary: `${name} leads with the Raft address ${health?.raftAddress}, but the cluster knows it at ${peerAddress}`,
        remedy:
          members.length === 1
            ? `give it its former address, or ${recovery}`
            : "restart it with its data and -join, so that the next leader learns the new address"
      }
    : undefined

/** Rules that a healthy cluster meets for a moment. */
const passing = [
  noCommit,
  replaying,
  logStuck,
  notReady,
  openTransaction,
  databaseUnreadable,
  walLost,
  snapshotsUnfinished
]

/** rqlite applies one write at a time, and its status waits for that write. So does a snapshot for a long read, and the writes for the snapshot. */
const busy: Rule = ({ id, last, name }, { leader }) =>
  last.health === undefined
    ? {
        code: "rqlite.busy",
        impairs: "copy",
        // A long write holds every node, and the leader's finding reports it.
        ...(id !== leader?.id && leader?.answers !== undefined && leader.answers.last.health === undefined
          ? { level: "note", problemAfterMillis: 30_000 }
          : { level: "problem" }),
        summary: `${name} runs, but its database is busy, and ${id === leader?.id ? "all writes wait" : "applies no new writes"}`,
        remedy:
          "if this persists, look for a long write, read or VACUUM, a replay of its log, or another process that locks its SQLite file, and check its disk and processor"
      }
    : undefined

/** By default rqlite takes a snapshot when the WAL reaches this size, and looks every 10 s. */
const walBytesDue = 4 * 2 ** 20
/** So many failures show that it has lasted. */
const snapshotFailuresMax = 3

/**
 * The counters do not say which snapshot came last, and under heavy writes a healthy node passes its thresholds too. So a snapshot that is due
 * counts only where most have failed; elsewhere it must be several times overdue.
 */
const snapshotOverdue: Rule = ({ last: { counters, health }, name }) => {
  if (health === undefined || health.snapshotsUnfinished > 1) return undefined
  const { committed, database, lastSnapshotIndex, snapshotThreshold = Infinity } = health
  const entries = (committed - lastSnapshotIndex) / snapshotThreshold
  const wal = (database?.walBytes ?? 0) / walBytesDue
  const { snapshotsFailed = 1, snapshotsTaken = Infinity } = counters ?? {}
  const isOverdue = snapshotsFailed > snapshotsTaken ? entries >= 1 || wal >= 1 : entries > 4 || wal > 8
  return isOverdue && snapshotsFailed > 0
    ? {
        code: "rqlite.snapshotsFail",
        level: snapshotsFailed < snapshotFailuresMax ? "note" : "problem",
        problemAfterMillis: 120_000,
        summary: `snapshots fail on ${name}, so its log and its WAL keep growing`,
        remedy:
          "check its log, its free disk space, and whether a long read or a stalled backup holds the database"
      }
    : undefined
}

/** Only the leader uploads. The counters do not say which upload came last. */
const backupsFail: Rule = ({ id, last: { counters }, name }, { leader }) =>
  id === leader?.id && counters !== undefined && counters.backups.failed > counters.backups.succeeded
    ? {
        code: "rqlite.backupsFail",
        level: counters.backups.succeeded === 0 ? "problem" : "note",
        summary: `automatic backups fail on ${name}`,
        remedy: "check its log, and the destination and credentials in its -auto-backup file"
      }
    : undefined

const lasting = [unreached, busy, leaderMoved, snapshotOverdue, backupsFail]
