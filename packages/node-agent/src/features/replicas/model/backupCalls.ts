/** What agents tell each other about backups. Agents of different releases exchange this, so add only optional fields. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { Text } from "./records.ts"
import { ListedBackup, RunningBackup } from "./responses.ts"

/** Part of a node's report. It has times by that node's clock, because ages would change the report at every poll. */
export const BackupSummary = Schema.Struct({
  /** By a group's id, the time of the node's latest backup. */
  latest: Schema.Record(Schema.String, Schema.Finite),
  /** By a group's id, the voter that this agent has had on its schedule since `since`. */
  scheduled: Schema.Record(
    Schema.String,
    Schema.Struct({ group: Schema.String, everyMs: Schema.Finite, since: Schema.Finite, problem: Text })
  ),
  /** The profiles that have backups on this node, each with whether they are copied off the machine. */
  profiles: Schema.optional(Schema.Array(Schema.Struct({ profile: Schema.String, isCopying: Schema.Boolean }))),
  copyProblem: Text,
  /** Why a check of one of its latest backups could not run. */
  unchecked: Text
})
export type BackupSummary = typeof BackupSummary.Type

/** Without a group, the reply has the latest backup that the node has taken of each id. */
export const listBackupsCall = PeerCall.make({
  name: "replicas.list-backups",
  request: Schema.Struct({ group: Text }),
  reply: Schema.Array(ListedBackup),
  error: Schema.String,
  timeout: "3 seconds",
  isSlow: true,
  replyBytesMax: 8_388_608
})

/** The reply says what one of the node's backups holds. */
export const describeBackupCall = PeerCall.make({
  name: "replicas.describe-backup",
  request: Schema.Struct({ name: Schema.String }),
  reply: Schema.Array(Schema.String),
  error: Schema.String,
  timeout: "20 seconds",
  isSlow: true
})

/** The reply says whether one of the node's backups still matches its checksum. */
export const checkBackupCall = PeerCall.make({
  name: "replicas.check-backup",
  request: Schema.Struct({ name: Schema.String }),
  reply: Schema.Boolean,
  error: Schema.String,
  timeout: "10 minutes",
  isSlow: true
})

export const runningBackupsCall = PeerCall.make({
  name: "replicas.running-backups",
  request: Schema.Struct({ group: Schema.String }),
  reply: Schema.Array(RunningBackup),
  isSlow: true
})

export const takeBackupCall = PeerCall.make({
  name: "replicas.take-backup",
  request: Schema.Struct({ group: Schema.String, name: Schema.String }),
  reply: ListedBackup,
  error: Schema.String,
  timeout: "1 hour",
  isSlow: true
})
