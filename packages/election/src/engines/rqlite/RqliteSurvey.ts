/** What the nodes of an rqlite cluster answered. A later version may only add optional fields. */
import { Schema } from "effect"

import { NodeState, surveyFields } from "../raft/RaftSurvey.ts"

const Flag = Schema.Boolean
const Figure = Schema.Number
const optional = Schema.optional
const Text = Schema.String

const Database = Schema.Struct({
  sizeBytes: optional(Figure),
  usedPages: optional(Figure),
  walBytes: Figure,
  /** The database has pages that are neither in its file nor in a WAL on disk. */
  lacksWal: Flag,
  extensions: Schema.Array(Text),
  /** `PRAGMA foreign_keys` of the connection that writes. A client can set it, and a restart resets it to the flag. */
  foreignKeys: optional(Text),
  isInTransaction: Flag
})

const RqliteHealth = Schema.Struct({
  raftAddress: optional(Text),
  leaderAddress: optional(Text),
  directory: optional(Text),
  /** Why the last lookup of `-disco-mode dns` or `dns-srv` failed. */
  discoveryError: optional(Text),
  hasPeerTls: Flag,
  uptimeMillis: optional(Figure),
  /** Time since a follower last heard from its leader. */
  contactMillis: optional(Figure),
  /** It has a leader, and no restore holds it up. */
  isReady: Flag,
  committed: Figure,
  /** The last entry that changed the database, or read it through the log. `raft.applied_index` runs ahead of it. */
  fsmIndex: optional(Figure),
  /** Batches of committed entries that wait to be applied. */
  fsmPending: Figure,
  lastLogIndex: Figure,
  lastSnapshotIndex: Figure,
  /** Snapshots in its store that are newer than the last one that Raft has completed. */
  snapshotsUnfinished: Figure,
  snapshotThreshold: optional(Figure),
  hasForeignKeys: optional(Flag),
  vacuums: Flag,
  /** The flags that the status shows, in the words of the counters' `flags`. A default is "unset" or "off". */
  flags: optional(Schema.Record(Text, Schema.UndefinedOr(Text))),
  /** Absent if rqlite could not query its database. */
  database: optional(Database)
})
/** The facts of `GET /status` that placement does not need. Those that a version lacks are absent. */
export type RqliteHealth = typeof RqliteHealth.Type

const RqliteCounters = Schema.Struct({
  /** Statements from the log that SQLite refused, for any reason. */
  statementErrors: Figure,
  /** It has executed every entry of the log itself, and none came in a snapshot. */
  ranWholeLog: Flag,
  /**
   * Requests that it has forwarded to its leader. Some versions count a failure as `passed` too, unless the leader
   * refused the credentials.
   */
  forwarded: optional(Schema.Struct({ failed: Figure, passed: Figure })),
  snapshotsFailed: Figure,
  snapshotsTaken: Figure,
  /**
   * It has removed an unreachable node. Only with `-raft-reap-node-timeout` may that have been a voter; the counter
   * does not say.
   */
  reaped: optional(Schema.Literals(["anyNode", "readOnly"])),
  /** It runs with `-raft-cluster-remove-shutdown`, and another node has asked it for a removal. */
  hasLetLeave: optional(Flag),
  /** The flags that the rules know; absent if it shows no command line, as from 10.8 on. */
  flags: optional(Schema.Record(Text, Text)),
  /** The part of its command line that says how it finds its cluster. */
  joinFlags: Text,
  backups: Schema.Struct({ succeeded: Figure, failed: Figure })
})
/** The facts of `GET /debug/vars`. Its counters run since the process started. */
export type RqliteCounters = typeof RqliteCounters.Type

const RqliteState = Schema.Struct({
  ...NodeState.fields,
  /** Absent while a long write blocks its status. */
  health: optional(RqliteHealth),
  counters: optional(RqliteCounters),
  /** How often this inspection has asked it, and at how many of these times `statementErrors` had risen. */
  looks: Schema.Struct({ count: Figure, withNewErrors: Figure }),
  /** The fewest and the most pages that its database has used at those times. */
  pages: optional(Schema.Struct({ min: Figure, max: Figure }))
})
/** Everything that one poll learns from a node. */
export type RqliteState = typeof RqliteState.Type

const DataReading = Schema.Struct({
  name: Text,
  /** Absent if the file could not be checked. */
  isDamaged: optional(Flag),
  /** It does not let a query check the file, as from 10.11.2 on. Its rows are compared nevertheless. */
  refusesCheck: optional(Flag),
  /** The number of rows by table, at the same position of the log on all nodes. */
  rows: optional(Schema.ReadonlyMap(Text, Text)),
  /** The same for a digest of each column, by `table.column`. It tells only whether two nodes agree. */
  values: optional(Schema.ReadonlyMap(Text, Text)),
  /** The columns that the node fills in from its own clock or at random, as `table.column`. */
  computed: optional(Schema.Array(Text)),
  /** The columns and tables that may differ as a result. */
  derived: optional(Schema.Array(Text)),
  /** The computed columns with a random default. */
  random: optional(Schema.Array(Text))
})
/** What the database of a node that is caught up was found to hold. */
export type DataReading = typeof DataReading.Type

export const RqliteSurvey = Schema.Struct({
  ...surveyFields(RqliteState),
  data: optional(Schema.Array(DataReading))
})
export type RqliteSurvey = typeof RqliteSurvey.Type
