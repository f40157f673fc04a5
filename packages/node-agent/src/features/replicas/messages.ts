/** The coordinator makes these calls to the nodes. Agents of different releases exchange them, so add only optional fields. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { DeletedIds } from "./list/Listing.ts"
import { MoveCause } from "./responses.ts"

const Text = Schema.optional(Schema.String)
const Names = Schema.Array(Schema.String)
const named = { group: Schema.String, name: Schema.String }
const addresses = { url: Schema.String, peerAddress: Schema.String }

const intentFields = {
  name: Schema.String,
  replaces: Text,
  cause: MoveCause,
  stage: Schema.Literals(["prepared", "learner", "caughtUp", "voter"])
}

const Flag = Schema.optional(Schema.Boolean)

export const Spec = Schema.Struct({ id: Schema.String, profile: Schema.String, isRebuilt: Flag })

/** One link in the chain of a group's confirmed memberships. */
export const Identity = Schema.Struct({
  id: Schema.String,
  /** These two order the ids of one name: the fencing token and the clock of the coordinator that made the id. */
  token: Schema.Finite,
  serial: Schema.Finite,
  /** Rises with each link. */
  epoch: Schema.Finite,
  voters: Names,
  /** The voters, and our learners. */
  members: Names,
  /** The peer addresses of all members. */
  addresses: Names,
  /** The latest members that the chain has lost, each with the last link that had it. */
  removed: Schema.Array(Schema.Struct({ name: Schema.String, lastEpoch: Schema.Finite })),
  /** The replicas that an operator has given up, until they are deleted. */
  discarded: Names,
  /** An operator has begun this chain, so the replicas of earlier ones must stop. */
  isRecovered: Flag
})
export type Identity = typeof Identity.Type

/** What the coordinator tells a node about one replica. */
const assignedFields = {
  ...named,
  /** The latest identity of the replica's group, whether the replica belongs to it or not. */
  identity: Schema.optional(Identity),
  /** The last link to which the replica belonged. */
  joined: Schema.optional(Schema.Struct({ id: Schema.String, epoch: Schema.Finite })),
  isDoubtful: Flag,
  /** The number of replicas, once a group of the agents' list is ready. It lets clients in, and restores a lost list. */
  wanted: Schema.optional(Schema.Natural)
}

const Assignment = Schema.Struct({ ...assignedFields, hasEnded: Flag })
export type Assignment = typeof Assignment.Type

const ReplicaRecord = Schema.Struct({
  ...assignedFields,
  /** What the replica itself last said: its voters, its members' peer addresses, and the last term in which it had a leader. */
  voters: Schema.optional(Names),
  addresses: Schema.optional(Names),
  term: Schema.optional(Schema.Finite),
  /** Its voters have changed in a way that no ordinary change explains. */
  hasJumped: Flag
})
export type ReplicaRecord = typeof ReplicaRecord.Type

/** What a node keeps on disk about its replicas, and reports. */
export const Records = Schema.Struct({
  intents: Schema.Array(Schema.Struct({ group: Schema.String, ...intentFields })),
  /** Replicas that were stopped or cancelled, and may be destroyed. `mayRun`: its move was cancelled, and its host has not been told to stop it. */
  retired: Schema.Array(Schema.Struct({ ...named, mayRun: Flag })),
  /** For each group, the last learner that this agent added. */
  admitted: Schema.Array(Schema.Struct({ ...named, peerAddress: Schema.String })),
  /** The nodes of the members of its groups. Membership forgets a dead node, and its members would then count as foreign. */
  knownNodes: Schema.optional(Names),
  /** One for each replica. Absent in the report of an agent that keeps none: one of an earlier release, or without keys. */
  records: Schema.optional(Schema.Array(ReplicaRecord))
})
export type Records = typeof Records.Type

/** Their values may be secrets, so they go only into the order to start and into the ledger. */
const CopiedFlags = Schema.optional(
  Schema.Array(
    Schema.Struct({
      name: Schema.String,
      argument: Schema.String,
      kind: Schema.Literals(["basic", "vital", "other"]),
      isForVoters: Schema.Boolean
    })
  )
)

/** What a new replica lacks of its group's settings, by name. */
const ReplicaSettings = Schema.Struct({
  /** The flags with which it did not start. */
  refused: Schema.Array(Schema.Struct({ name: Schema.String, isVital: Schema.Boolean })),
  listeners: Names,
  /** No voter showed its command line. */
  isUnread: Flag
})
export type ReplicaSettings = typeof ReplicaSettings.Type

/** What a node keeps about the start of a new replica, and never reports. */
export const StartRecord = Schema.Struct({ ...named, ...ReplicaSettings.fields, flags: CopiedFlags })
export type StartRecord = typeof StartRecord.Type

/** A replica's own command, and its group's flags. `hasRun`: the engine has accepted them at an earlier start. */
const Launch = Schema.Struct({ command: Names, flags: CopiedFlags, listeners: Names, hasRun: Flag })
export type Launch = typeof Launch.Type

/** For `Start`. An agent that knows `launch` prefers it. */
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
      spec: Schema.optional(Spec),
      settings: Schema.optional(ReplicaSettings),
      load: Schema.optional(Schema.Record(Schema.String, Schema.Finite)),
      sizeBytes: Schema.optional(Schema.Finite),
      /** Absent if the replica does not respond. */
      view: Schema.optional(LocalView)
    })
  ),
  disk: Schema.optional(Schema.Struct({ totalBytes: Schema.Finite, freeBytes: Schema.Finite })),
  /** Why the host or the disk fails. `replicas` is then the last list that the host gave. */
  problem: Text
})
/** All that a node knows about its replicas. */
export type NodeReport = typeof NodeReport.Type

/** `run` identifies the agent's process, and `sequence` counts the changes of its report. */
const Version = Schema.Struct({ run: Schema.Finite, sequence: Schema.Finite })
export type Version = typeof Version.Type

const ReportReply = Schema.Struct({
  version: Version,
  cpu: Schema.optional(Schema.Finite),
  mode: Text,
  outages: Schema.optional(Schema.Array(Schema.Struct({ group: Schema.String, summary: Schema.String }))),
  /** The profiles that its host can run, and the groups whose first replica it is building. */
  profiles: Schema.optional(Names),
  founding: Schema.optional(Names),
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
  /** All deletions that some node has yet to obey. */
  deleted: Schema.optional(DeletedIds)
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
  /** Stops a doubtful replica, and records no removal. */
  Stop: { name: Schema.String }
})

const HostRequest = Schema.Struct({
  token: Schema.Finite,
  group: Schema.String,
  order: HostOrder,
  /** For `Prepare`, in a group of the agents' list. */
  spec: Schema.optional(Spec),
  ...startFields
})
export type HostRequest = typeof HostRequest.Type

/** The caller sets the timeout, by `replicas.hostTimeout`. */
export const hostCall = PeerCall.make({
  name: "replicas.host",
  request: HostRequest,
  error: Schema.String,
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
  planned: Schema.optional(
    Schema.Struct({ from: Text, to: Schema.String, name: Schema.String, cause: MoveCause })
  ),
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
      /** The id of the member that it concerns. Earlier releases don't say. */
      member: Text,
      outcome: Schema.Literals(["Accepted", "NotYet", "Refused", "Unknown"]),
      detail: Text
    })
  ),
  /** The request that the coordinator must pass to a node. */
  host: Schema.optional(Schema.Struct({ node: Schema.String, order: HostOrder, ...startFields }))
})
export type StepReply = typeof StepReply.Type

/** The timeout covers a reading with unreachable members and one change. It is also how long a lost message holds a group up. */
export const stepCall = PeerCall.make({
  name: "replicas.step",
  request: StepRequest,
  reply: StepReply,
  error: Schema.String,
  timeout: "20 seconds",
  isSlow: true
})
