/**
 * The coordinator makes these calls to the nodes. Agents of different releases exchange them, so add only optional
 * fields.
 */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { BackupSummary } from "./backupCalls.ts"
import {
  Assignment,
  CopiedFlags,
  Flag,
  GroupIdentity,
  intentFields,
  named,
  Names,
  Records,
  ReplicaSettings,
  ReplicaSpec,
  settingsFields,
  Tenancy,
  Text
} from "./records.ts"
import { EndedIds } from "./RegistryEntry.ts"
import { MoveCause } from "./responses.ts"
import { StorageReport } from "./storageCalls.ts"

const addresses = { url: Schema.String, peerAddress: Schema.String }

/** A replica's own command, and its group's flags. `hasRun`: the engine has accepted them at an earlier start. */
const Launch = Schema.Struct({ command: Names, flags: CopiedFlags, isPartial: Flag, listeners: Names, hasRun: Flag })
export type Launch = typeof Launch.Type

/** For `Start`. `command` counts only without `launch`, which a driver without `replicaCommand` cannot give. */
const startFields = { command: Names, launch: Schema.optional(Launch) }

/** A group as one of its replicas sees it, without asking the others. */
const LocalView = Schema.Struct({
  leader: Text,
  term: Schema.Finite,
  voters: Names,
  learners: Names,
  peers: Schema.optional(Schema.Array(Schema.Struct({ name: Schema.String, address: Schema.String })))
})
export type LocalView = typeof LocalView.Type

/** The version of each profile's program, and the versions of the groups that it can join. */
export const Programs = Schema.Array(
  Schema.Struct({
    profile: Schema.String,
    version: Schema.String,
    joins: Schema.Struct({ from: Schema.optional(Schema.String), before: Schema.optional(Schema.String) }),
    powerCutRisk: Text
  })
)

export const Exits = Schema.Struct({ count: Schema.Natural, last: Text })

/** What a host says about the tenant of a replica. */
const usageFields = {
  /** The settings that the host enforces. */
  tenancy: Schema.optional(Tenancy),
  databaseBytes: Schema.optional(Schema.Finite),
  memoryBytes: Schema.optional(Schema.Finite),
  isOverLimit: Flag,
  /** The date on which a CA of the tenant expires, if that is soon. */
  caExpiry: Text,
  caProblem: Text
}

const NodeReport = Schema.Struct({
  ...Records.fields,
  replicas: Schema.Array(
    Schema.Struct({
      ...named,
      ...addresses,
      isRunning: Schema.Boolean,
      isStarting: Schema.Boolean,
      isBroken: Flag,
      problem: Text,
      isOutdated: Flag,
      powerCutRisk: Text,
      /** Absent if its node does not look for hangs. */
      isHung: Flag,
      awaitsRoom: Flag,
      /** These three are for `replicaHealth`. */
      hang: Schema.optional(Schema.Literals(["disk", "process"])),
      isIsolated: Flag,
      exits: Schema.optional(Exits),
      version: Schema.optional(Schema.String),
      versionProblem: Schema.optional(Schema.String),
      spec: Schema.optional(ReplicaSpec),
      settings: Schema.optional(ReplicaSettings),
      load: Schema.optional(Schema.Record(Schema.String, Schema.Finite)),
      sizeBytes: Schema.optional(Schema.Finite),
      ...usageFields,
      /** Absent if the replica does not respond. */
      view: Schema.optional(LocalView)
    })
  ),
  disk: Schema.optional(Schema.Struct({ totalBytes: Schema.Finite, freeBytes: Schema.Finite })),
  programs: Schema.optional(Programs),
  backups: Schema.optional(BackupSummary),
  /** Why the host or the disk fails. `replicas` is then the last list that the host gave. */
  problem: Text,
  /** What the host says about its disk, if that is the problem. */
  diskFailure: Text
})
/** All that a node knows about its replicas. */
export type NodeReport = typeof NodeReport.Type

/** `run` identifies the agent's process, and `sequence` counts the changes of its report. */
const Version = Schema.Struct({ run: Schema.Finite, sequence: Schema.Finite })
export type Version = typeof Version.Type

export const PortRange = Schema.Struct({ first: Schema.Natural, last: Schema.Natural })

const ReportReply = Schema.Struct({
  version: Version,
  cpu: Schema.optional(Schema.Finite),
  /** The node's time, which turns the times in `backups` into ages. */
  clock: Schema.optional(Schema.Finite),
  mode: Text,
  /** Its agent should have a vote in the agents' election, and has none yet. */
  awaitsVote: Flag,
  storage: Schema.optional(Schema.Array(StorageReport)),
  outages: Schema.optional(Schema.Array(Schema.Struct({ group: Schema.String, summary: Schema.String }))),
  /** The profiles that its host can run, and the groups whose first replica it is building. */
  profiles: Schema.optional(Names),
  founding: Schema.optional(Names),
  /** The groups whose members its agent may not change. */
  denied: Schema.optional(Schema.Array(Schema.Struct({ group: Schema.String, remedy: Schema.String }))),
  /** Absent unless its host serves the groups' ports. */
  forwarder: Schema.optional(
    Schema.Struct({
      address: Schema.String,
      range: PortRange,
      open: Schema.Array(Schema.Natural),
      /** The agent's own ports. The forwarder would take one of them while the agent restarts. */
      agentPorts: Schema.optional(Schema.Array(Schema.Natural)),
      problems: Schema.Array(Schema.Struct({ group: Schema.String, port: Schema.Natural, problem: Schema.String }))
    })
  ),
  /** Absent if the caller knows this version. */
  report: Schema.optional(NodeReport)
})
export type ReportReply = typeof ReportReply.Type

const large = { isSlow: true, replyBytesMax: 8_388_608 } as const

const ReportRequest = Schema.Struct({
  token: Schema.optional(Schema.Finite),
  known: Schema.optional(Version),
  /** The node first lists its replicas and reads this group again. */
  refresh: Text,
  /** The node first stores these. */
  assign: Schema.optional(Schema.Array(Assignment)),
  /** The ports of all groups. */
  ports: Schema.optional(Schema.Array(Schema.Natural)),
  /** All deletions that some node has yet to obey, and the ids that recoveries have voided. */
  deleted: Schema.optional(EndedIds)
})
export type ReportRequest = typeof ReportRequest.Type

export const reportCall = PeerCall.make({
  name: "replicas.report",
  request: ReportRequest,
  reply: ReportReply,
  timeout: "5 seconds",
  ...large
})

const HostOrder = Schema.TaggedUnion({
  Prepare: { name: Schema.String, replaces: Text, cause: MoveCause },
  Start: { name: Schema.String, role: Schema.Literals(["learner", "voter"]) },
  StopLearner: { name: Schema.String },
  NoteVote: { name: Schema.String },
  Finish: { name: Schema.String },
  Cancel: { name: Schema.String, hostFault: Text },
  Retire: { name: Schema.String },
  Destroy: { name: Schema.String },
  /** Stops a quarantined replica, and records no removal. */
  Stop: { name: Schema.String }
})

const HostCommand = Schema.Struct({
  token: Schema.Finite,
  group: Schema.String,
  order: HostOrder,
  /** For `Prepare`, in a group of the registry. */
  spec: Schema.optional(ReplicaSpec),
  tenancy: Schema.optional(Tenancy),
  ...startFields
})
export type HostCommand = typeof HostCommand.Type

/** The caller sets the timeout, by `replicas.hostTimeout`. */
export const hostCall = PeerCall.make({
  name: "replicas.host",
  request: HostCommand,
  error: Schema.String,
  isSlow: true
})

/** The restart goes on if the call times out. */
export const restartHungCall = PeerCall.make({
  name: "replicas.restart-hung",
  request: Schema.Struct({ token: Schema.Finite, group: Schema.String, name: Schema.String }),
  error: Schema.String,
  timeout: "20 seconds",
  isSlow: true
})

/** Has a node delete the data that its host keeps of a deleted group. */
export const purgeCall = PeerCall.make({
  name: "replicas.purge",
  request: Schema.Struct({ token: Schema.Finite, group: Schema.String }),
  error: Schema.String,
  timeout: "20 seconds",
  isSlow: true
})

const GroupFacts = Schema.Struct({
  wanted: Schema.Natural,
  nodes: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      state: Schema.Literals(["up", "failing", "unreachable", "dead"]),
      isDrained: Schema.Boolean,
      hasTurn: Schema.Boolean,
      isFull: Flag
    })
  ),
  replicas: Schema.Array(
    Schema.Struct({
      ...named,
      ...addresses,
      node: Schema.String,
      isRunning: Schema.Boolean,
      isStarting: Schema.Boolean,
      isRetired: Schema.Boolean,
      follows: Text,
      addressListedBy: Text,
      wasMember: Schema.optional(Schema.Boolean),
      settings: Schema.optional(ReplicaSettings)
    })
  ),
  intents: Schema.Array(Schema.Struct({ ...intentFields, node: Schema.String })),
  admitted: Schema.Array(Schema.Struct({ name: Schema.String, peerAddress: Schema.String })),
  dead: Names,
  givenUp: Names,
  planned: Schema.optional(Schema.Struct({ from: Text, to: Schema.String, name: Schema.String, cause: MoveCause })),
  drop: Text,
  confirmedVoters: Schema.optional(Names),
  distrusted: Schema.optional(Names)
})

const StepRequest = Schema.Struct({
  group: Schema.String,
  facts: GroupFacts,
  /** Without a token, the agent only reads. */
  token: Schema.optional(Schema.Finite),
  /** The agent looks for damage, even if the step does not need that. */
  inspects: Flag
})
export type StepRequest = typeof StepRequest.Type

const StepReply = Schema.Struct({
  /** The reading from before the step. */
  reading: Schema.Struct({
    leader: Text,
    members: Schema.Array(
      Schema.Struct({
        name: Schema.String,
        isVoter: Schema.Boolean,
        answers: Schema.Boolean,
        entriesBehind: Schema.optional(Schema.Finite),
        peerAddress: Text,
        isCaughtUp: Flag,
        /** Known only after an inspection. */
        damage: Text
      })
    )
  }),
  kind: Schema.Literals(["Change", "Host", "Wait", "Blocked", "Rest"]),
  summary: Schema.String,
  /** The engine's response to a change that was sent. */
  sent: Schema.optional(
    Schema.Struct({
      change: Schema.String,
      /** The id of the member that it concerns. */
      member: Text,
      outcome: Schema.Literals(["Accepted", "NotYet", "Refused", "Unknown"]),
      detail: Text
    })
  ),
  /** The request that the coordinator must pass to a node. */
  host: Schema.optional(Schema.Struct({ node: Schema.String, order: HostOrder, ...startFields }))
})
export type StepReply = typeof StepReply.Type

const StepFailure = Schema.Union([Schema.String, Schema.TaggedStruct("Unauthorized", { message: Schema.String })])
export type StepFailure = typeof StepFailure.Type

/**
 * The timeout covers a reading with unreachable members and one change. It is also how long a lost message holds a
 * group up.
 */
export const stepCall = PeerCall.make({
  name: "replicas.step",
  request: StepRequest,
  reply: StepReply,
  error: StepFailure,
  timeout: "20 seconds",
  isSlow: true
})

/** Tells a node to start a group's first replica, under a new identity. */
export const BootstrapCommand = Schema.Struct({
  token: Schema.Finite,
  ...named,
  spec: ReplicaSpec,
  identity: GroupIdentity,
  /** For a recovery: the replica whose data it takes. */
  survivor: Text,
  /** A recovered group serves at once, so it gets all of them. A new group gets only its tenancy. */
  ...settingsFields,
  /** For a recovery or a restore: the ids that its commit ends. */
  voids: Schema.optional(Names),
  /** For a recovery or a restore: the URLs of the group's running replicas. */
  predecessors: Schema.optional(Names)
})
export type BootstrapCommand = typeof BootstrapCommand.Type

/** Replies with the host's warnings. The caller sets the timeout, by `replicas.giveUpAfter`. */
export const foundCall = PeerCall.make({
  name: "replicas.found",
  request: BootstrapCommand,
  reply: Schema.Array(Schema.String),
  error: Schema.String,
  isSlow: true
})

/** A file that the node's agent is receiving, or one of the node's own backups. */
export const RestoreSource = Schema.TaggedUnion({
  Upload: { key: Schema.String },
  Listed: {
    name: Schema.String,
    login: Schema.optional(Schema.Struct({ username: Schema.String, password: Schema.String }))
  }
})

const RestoreCommand = Schema.Struct({ command: BootstrapCommand, from: RestoreSource })
export type RestoreCommand = typeof RestoreCommand.Type

export const restoreCopyCall = PeerCall.make({
  name: "replicas.restore-copy",
  request: RestoreCommand,
  reply: Schema.Struct({ warnings: Names, source: Schema.String }),
  error: Schema.String,
  isSlow: true
})

const HoldRequest = Schema.Struct({ token: Schema.Finite, ...named, id: Schema.String })
export type HoldRequest = typeof HoldRequest.Type

/** Stops a replica until `endRecoveryCall` gives the outcome for the id. */
export const holdCall = PeerCall.make({
  name: "replicas.hold",
  request: HoldRequest,
  error: Schema.String,
  timeout: "30 seconds",
  isSlow: true
})

export const lastEntryCall = PeerCall.make({
  name: "replicas.last-entry",
  request: Schema.Struct(named),
  reply: Schema.NullOr(Schema.Struct({ term: Schema.Finite, index: Schema.Finite })),
  timeout: "10 seconds",
  isSlow: true
})

const RecoveryOutcome = Schema.Struct({
  token: Schema.Finite,
  id: Schema.String,
  isCommitted: Schema.Boolean
})
export type RecoveryOutcome = typeof RecoveryOutcome.Type

export const endRecoveryCall = PeerCall.make({
  name: "replicas.end-recovery",
  request: RecoveryOutcome,
  error: Schema.String,
  timeout: "15 seconds",
  isSlow: true
})
