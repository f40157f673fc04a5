/** These schemas describe the API's responses about replicas. `api/responses.ts` has the conventions. */
import { Schema } from "effect"

const Text = Schema.optional(Schema.String)

/** The group's port, which is the same on every machine. */
const port = Schema.optional(Schema.Natural)

const Bytes = Schema.optional(Schema.Finite)

/** The database and the memory of the group's largest replica, and its `--max-size`. */
const usageFields = { sizeBytes: Bytes, memoryBytes: Bytes, maxBytes: Bytes }

const GroupState = Schema.Literals(["ok", "moving", "degraded", "unavailable", "unmanaged"])

/** Absent if the group has neither a backup nor a schedule. `ageMs` is that of the latest backup of its current id. */
const backup = Schema.optional(Schema.Struct({ ageMs: Schema.optional(Schema.Finite), isOverdue: Schema.Boolean }))

/** Only replicas of the registry's groups have one. */
export const ReplicaHealth = Schema.Struct({
  state: Schema.Literals(["damaged", "down", "hung", "isolated", "unknown", "unstable", "healthy"]),
  reason: Text
})
export type ReplicaHealth = typeof ReplicaHealth.Type

export const MoveCause = Schema.Literals(["dead", "missing", "draining", "zone", "balance"])

/** Between nodes. A move without `from` only adds a replica. */
const moveFields = { group: Schema.String, from: Text, to: Schema.String, cause: MoveCause }

/** A move that has begun. */
const RunningMove = Schema.Struct({
  ...moveFields,
  step: Schema.String,
  /** Since this coordinator learned of the move. */
  ageMs: Schema.Finite
})

/** The groups by nodes, as the coordinator sees them. */
export const Overview = Schema.Struct({
  coordinator: Schema.String,
  mode: Schema.Literals(["advise", "act"]),
  /** What holds moves back, a sentence each. */
  holds: Schema.Array(Schema.String),
  nodes: Schema.Array(
    Schema.Struct({
      node: Schema.String,
      state: Schema.Literals(["up", "unreachable", "dead", "draining", "restarting", "failing"]),
      zone: Text,
      cpu: Schema.optional(Schema.Finite),
      /** How full the disk of its replicas is, from 0 to 1. */
      diskUsed: Schema.optional(Schema.Finite),
      /** Its voters. */
      replicas: Schema.Natural,
      leaders: Schema.Natural,
      problem: Text
    })
  ),
  groups: Schema.Array(
    Schema.Struct({
      group: Schema.String,
      /** Absent until the agents have confirmed the group. A recovery changes it. */
      id: Text,
      /** Absent if the host's `wanted` omits the group. */
      wanted: Schema.optional(Schema.Natural),
      leader: Text,
      profile: Text,
      port,
      ...usageFields,
      state: GroupState,
      backup,
      problem: Text,
      replicas: Schema.Array(
        Schema.Struct({
          name: Schema.String,
          /** Absent for a member whose name is not that of a node. */
          node: Text,
          /** `new`: its move has begun, and it is no member yet. `stray`: it is no member, and has no move. */
          role: Schema.Literals(["leader", "voter", "learner", "new", "stray"]),
          isUp: Schema.Boolean,
          health: Schema.optional(ReplicaHealth),
          url: Text,
          /** Why Coterie neither trusts nor deletes it. */
          kept: Text,
          /** A restore or recovery has left it behind. */
          isOld: Schema.optional(Schema.Boolean)
        })
      )
    })
  ),
  moves: Schema.Array(RunningMove),
  /** Moves that have not begun. */
  planned: Schema.Array(Schema.Struct(moveFields)),
  /** Surplus voters that are to be removed. */
  drops: Schema.Array(Schema.Struct({ group: Schema.String, node: Schema.String }))
})
export type Overview = typeof Overview.Type

/** The response of `/v1/replicas`. */
export const ReplicasReport = Schema.Struct({
  schema: Schema.Literal("replicas/v1"),
  node: Schema.String,
  asOf: Schema.String,
  ...Overview.fields
})
export type ReplicasReport = typeof ReplicasReport.Type

/** Why a group's replicas are where they are. */
export const ExplainReplicasReport = Schema.Struct({
  schema: Schema.Literal("explain-replicas/v1"),
  node: Schema.String,
  asOf: Schema.String,
  group: Schema.String,
  sentences: Schema.Array(Schema.String)
})

export const Places = Schema.Array(Schema.Struct({ node: Schema.String, name: Schema.String }))

/** Where a new group should go. */
export const PlacementReport = Schema.Struct({
  schema: Schema.Literal("replica-placement/v1"),
  group: Schema.String,
  replicas: Places
})

/** What a change to a group does. */
export const GroupChange = Schema.Struct({
  group: Schema.String,
  /** The group's id, after the change unless this is a dry run. */
  id: Text,
  /** The replica that `recover` or `discard` has chosen. */
  replica: Text,
  /** The decision is recorded, by this request or an earlier one. */
  isDone: Schema.Boolean,
  /** What happens, and what is given up. */
  sentences: Schema.Array(Schema.String)
})
export type GroupChange = typeof GroupChange.Type

/** The response to a change to a group. */
export const GroupChangeReport = Schema.Struct({
  schema: Schema.Literal("group-change/v1"),
  ...GroupChange.fields
})

export const ReplicaUsage = Schema.Struct({
  name: Schema.String,
  databaseBytes: Bytes,
  memoryBytes: Bytes,
  connections: Schema.optional(Schema.Natural),
  logFile: Text
})

/** One group, as the coordinator sees it. */
export const GroupRecord = Schema.Struct({
  group: Schema.String,
  id: Text,
  /** `founding` until a majority of the wanted voters is first confirmed. Only then do clients get its addresses. */
  state: Schema.Literals(["founding", "ready"]),
  /** Its `state` in `/v1/replicas` and in the list of groups. */
  condition: Schema.optional(GroupState),
  /** How many it should have. */
  replicas: Schema.Natural,
  /** Absent for a group of the host's `wanted`. */
  profile: Text,
  port,
  ...usageFields,
  /** The hash of its `--client-ca`. */
  clientCa: Text,
  isSuspended: Schema.optional(Schema.Boolean),
  /** Only with `details=true`. */
  details: Schema.optional(
    Schema.Struct({
      /** Who may connect, and what the group's clients can reach. */
      access: Schema.Array(Schema.String),
      findings: Schema.Array(Schema.Struct({ code: Schema.String, level: Schema.String, summary: Schema.String })),
      replicas: Schema.Array(ReplicaUsage)
    })
  ),
  /** How many respond. */
  voters: Schema.Natural,
  isWhole: Schema.Boolean,
  /** False while no majority of its voters follows a leader. */
  hasQuorum: Schema.Boolean,
  /** One for each voter. */
  health: Schema.optional(Schema.Array(Schema.Struct({ name: Schema.String, node: Text, ...ReplicaHealth.fields }))),
  /** The agents keep some of its replicas stopped, for its limit or for room. `problem` says what to do. */
  isHeldBack: Schema.optional(Schema.Boolean),
  /** The nodes of its voters whose agents do not respond. */
  downNodes: Schema.optional(Schema.Array(Schema.String)),
  isRecovering: Schema.optional(Schema.Boolean),
  /** Why the latest recovery or restore has failed, if this coordinator ran it. */
  recoveryFailure: Text,
  step: Text,
  problem: Text,
  /** Its founding has stopped, for the reason in `problem`. */
  hasStalled: Schema.Boolean
})
export type GroupRecord = typeof GroupRecord.Type

/** The response of `/v1/groups/:group`. */
export const GroupRecordReport = Schema.Struct({ schema: Schema.Literal("group/v1"), ...GroupRecord.fields })

/** A group's running voters, the leader first. */
export const EndpointsReport = Schema.Struct({
  schema: Schema.Literal("group-endpoints/v1"),
  group: Schema.String,
  id: Text,
  endpoints: Schema.Array(
    Schema.Struct({ node: Schema.String, name: Schema.String, url: Schema.String, isLeader: Schema.Boolean })
  )
})

/** A group's port on every machine. A machine listens only while it has a voter that may serve. */
export const AddressReport = Schema.Struct({
  schema: Schema.Literal("group-address/v1"),
  group: Schema.String,
  port: Schema.Natural,
  addresses: Schema.Array(Schema.Struct({ node: Schema.String, url: Schema.String, isListening: Schema.Boolean })),
  /** The machines that are down, and whose addresses this agent does not know. */
  omitted: Schema.optional(Schema.Array(Schema.String))
})

/** The platform's groups, in order of name. */
export const GroupListReport = Schema.Struct({
  schema: Schema.Literal("platform-groups/v1"),
  groups: Schema.Array(
    Schema.Struct({
      group: Schema.String,
      id: Text,
      state: GroupState,
      port,
      backup,
      ...usageFields,
      profile: Text,
      /** How many it should have. */
      replicas: Schema.optional(Schema.Natural),
      /** How many respond. */
      voters: Schema.Natural,
      problem: Text
    })
  )
})

export const ListedBackup = Schema.Struct({
  name: Schema.String,
  /** The id that the group had. */
  id: Schema.String,
  /** The node that holds the file. */
  node: Schema.String,
  ageMs: Schema.Finite,
  sizeBytes: Schema.Finite,
  /** Whether `backup.command` has succeeded. Absent without a command. */
  isCopied: Schema.optional(Schema.Boolean),
  /** Its replica was found damaged later, and nothing shows that it was sound at the time. */
  isSuspect: Schema.optional(Schema.Boolean),
  /** Its node's clock was ahead, so it may be much older than `ageMs`. */
  isMisdated: Schema.optional(Schema.Boolean),
  /** Its pages have passed their check. */
  isChecked: Schema.optional(Schema.Boolean),
  /** Why one of its checks could not run. */
  unchecked: Text
})
export type ListedBackup = typeof ListedBackup.Type

/** A backup that has just been taken. */
export const BackupReport = Schema.Struct({
  schema: Schema.Literal("group-backup/v1"),
  group: Schema.String,
  ...ListedBackup.fields
})

/** A backup that a node is taking. It is `waiting` for another backup, or for its replica to catch up. */
export const RunningBackup = Schema.Struct({
  node: Schema.String,
  stage: Schema.Literals(["waiting", "writing", "checking"]),
  writtenBytes: Schema.Finite
})

/** The backups of all groups that have had this name, newest first. */
export const BackupListReport = Schema.Struct({
  schema: Schema.Literal("group-backups/v1"),
  group: Schema.String,
  backups: Schema.Array(ListedBackup),
  /** These nodes may have others. */
  unreachable: Schema.Array(Schema.String),
  running: Schema.optional(Schema.Array(RunningBackup))
})

export const ReplicasSummary = Schema.Struct({
  mode: Schema.Literals(["advise", "act"]),
  groups: Schema.Natural,
  nodes: Schema.Natural,
  moves: Schema.Array(RunningMove),
  planned: Schema.Natural,
  holds: Schema.Array(Schema.String)
})
