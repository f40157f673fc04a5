/**
 * What the members of an etcd cluster answered. Ids are hexadecimal, as `etcdctl` prints them. A later version may only
 * add optional fields.
 */
import { Schema } from "effect"

import { ListedMember, NodeState, PeerCounters, PeerPort, surveyFields } from "../raft/RaftSurvey.ts"

const Flag = Schema.Boolean
const Figure = Schema.Number
const optional = Schema.optional
const Text = Schema.String

const EtcdStatus = Schema.Struct({
  id: Text,
  clusterId: optional(Text),
  version: optional(Text),
  leader: optional(Text),
  term: Figure,
  committed: Figure,
  applied: Figure,
  isLearner: Flag,
  /** Size of the database file, which the quota limits. */
  sizeBytes: Figure,
  /** What defragmenting would leave. */
  usedBytes: Figure,
  /** From etcd 3.6 on; negative when there is no quota. */
  quotaBytes: optional(Figure),
  /** Those of the whole cluster, each with the member that raised it. */
  alarms: Schema.Array(Schema.Struct({ member: Text, alarm: Text })),
  /** The target of a downgrade that is enabled. */
  downgradeTo: optional(Text)
})
/** The answer to `/v3/maintenance/status`. */
export type EtcdStatus = typeof EtcdStatus.Type

const Syncs = Schema.Struct({ count: Figure, slow: Figure, stalled: Figure })
/** Syncs of the write-ahead log, and how many of them took over 256 ms, and over the default election timeout of 1 s. */
export type Syncs = typeof Syncs.Type

const EtcdMetrics = Schema.Struct({
  id: Text,
  /** When its process started, as it words that. */
  startTime: optional(Text),
  hasLeader: Flag,
  isLeader: Flag,
  isLearner: Flag,
  isDefragmenting: Flag,
  /** Since its start. */
  leaderChanges: Figure,
  /** Negative when there is no quota. */
  quotaBytes: optional(Figure),
  /** Open file descriptors, as a share of their limit. */
  descriptorShare: optional(Figure),
  /** Since its start. */
  syncs: Syncs,
  /** What the process has written to that log. */
  loggedBytes: optional(Figure),
  /** The same a moment later. They are read again only if many were slow. */
  laterSyncs: optional(Syncs),
  /** Whether it is connected to a peer, by id. A peer that it has never reached is missing. */
  peers: Schema.ReadonlyMap(Text, Flag),
  ...PeerCounters.fields,
  /** By the member's own clock. */
  uptimeSeconds: optional(Figure),
  /** How often it has recorded the result of its probes of each peer, by id. */
  probes: optional(Schema.ReadonlyMap(Text, Figure)),
  /** Of Raft's messages and the connections' heartbeats, by the id of the receiver. */
  sentBytes: optional(Schema.ReadonlyMap(Text, Figure)),
  /** The ids of the members to which it is sending a snapshot. */
  sendsSnapshotTo: Schema.Array(Text)
})
/** The facts in `GET /metrics` that the status lacks. Figures that a version or a platform does not report are absent. */
export type EtcdMetrics = typeof EtcdMetrics.Type

const EtcdState = Schema.Struct({
  ...NodeState.fields,
  /** Absent if only its metrics answered. */
  status: optional(EtcdStatus),
  metrics: optional(EtcdMetrics),
  /** The revision that a linearizable read returned. */
  revision: optional(Figure)
})
/** Everything that one poll learns from a member. */
export type EtcdState = typeof EtcdState.Type

const EtcdPeerPort = Schema.Struct({ ...PeerPort.fields, members: optional(Schema.Array(ListedMember)) })
/** A peer port, and the members that it lists, unless it demands a peer's certificate. */
export type EtcdPeerPort = typeof EtcdPeerPort.Type

const EtcdData = Schema.Struct({
  /** The hash of a member's keys, and the revision of its last compaction, by id. */
  hashes: Schema.ReadonlyMap(Text, Schema.Struct({ value: Text, compacted: optional(Text) })),
  /** The flags that the rules know, by member id. Flags from the environment or a file don't show. */
  flags: Schema.ReadonlyMap(Text, Schema.Record(Text, Text)),
  /** The peer ports that only those flags name, by origin. Those that gave no clear answer are missing. */
  ports: Schema.ReadonlyMap(Text, EtcdPeerPort),
  /** Origins at which the JSON gateway failed, and gRPC worked. */
  brokenGateways: Schema.Array(Text)
})
/** What is asked only along with the members' data. */
export type EtcdData = typeof EtcdData.Type

export const EtcdSurvey = Schema.Struct({
  ...surveyFields(EtcdState),
  /** Whether credentials were given. */
  hasLogin: optional(Flag),
  data: optional(EtcdData)
})
export type EtcdSurvey = typeof EtcdSurvey.Type
