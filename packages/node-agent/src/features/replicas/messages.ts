/** The coordinator's calls to the nodes. Agents of different releases exchange them: add only optional fields. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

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

/** What a node keeps on disk about its replicas, and reports. */
export const Records = Schema.Struct({
  intents: Schema.Array(Schema.Struct({ group: Schema.String, ...intentFields })),
  /** Replicas that were stopped or cancelled, and may be destroyed. */
  retired: Schema.Array(Schema.Struct(named)),
  /** For each group, the last learner that this agent added. */
  admitted: Schema.Array(Schema.Struct({ ...named, peerAddress: Schema.String })),
  /** Node ids that are also names of voters in its groups. Membership forgets a dead node, and such a voter would then count as a foreign member. */
  knownNodes: Schema.optional(Names)
})
export type Records = typeof Records.Type

/** A group as one of its replicas sees it, without asking the others. */
const LocalView = Schema.Struct({ leader: Text, term: Schema.Finite, voters: Names, learners: Names })
export type LocalView = typeof LocalView.Type

const NodeReport = Schema.Struct({
  ...Records.fields,
  replicas: Schema.Array(
    Schema.Struct({
      ...named,
      ...addresses,
      isRunning: Schema.Boolean,
      isStarting: Schema.Boolean,
      load: Schema.optional(Schema.Record(Schema.String, Schema.Finite)),
      /** Absent if the replica does not respond. */
      view: Schema.optional(LocalView)
    })
  ),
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
  /** Absent if the caller knows this version. */
  report: Schema.optional(NodeReport)
})
export type ReportReply = typeof ReportReply.Type

const large = { isSlow: true, replyBytesMax: 8_388_608 } as const

const ReportRequest = Schema.Struct({
  token: Schema.optional(Schema.Finite),
  known: Schema.optional(Version),
  /** The node first lists its replicas and reads this group again. */
  refresh: Text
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
  Destroy: { name: Schema.String }
})

const HostRequest = Schema.Struct({
  token: Schema.Finite,
  group: Schema.String,
  order: HostOrder,
  /** For `Start`. */
  command: Names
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
      hasTurn: Schema.Boolean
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
      follows: Text
    })
  ),
  intents: Schema.Array(Schema.Struct({ ...intentFields, node: Schema.String })),
  admitted: Schema.Array(Schema.Struct({ name: Schema.String, peerAddress: Schema.String })),
  dead: Names,
  givenUp: Names,
  planned: Schema.optional(
    Schema.Struct({ from: Text, to: Schema.String, name: Schema.String, cause: MoveCause })
  ),
  drop: Text
})

const StepRequest = Schema.Struct({
  group: Schema.String,
  facts: GroupFacts,
  /** Without a token, the agent only reads. */
  token: Schema.optional(Schema.Finite)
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
        entriesBehind: Schema.optional(Schema.Finite)
      })
    )
  }),
  kind: Schema.Literals(["Change", "Host", "Wait", "Blocked", "Rest"]),
  summary: Schema.String,
  /** The engine's response to a change that was sent. */
  sent: Schema.optional(
    Schema.Struct({
      change: Schema.String,
      outcome: Schema.Literals(["Accepted", "NotYet", "Refused", "Unknown"]),
      detail: Text
    })
  ),
  /** The request that the coordinator must pass to a node. */
  host: Schema.optional(Schema.Struct({ node: Schema.String, order: HostOrder, command: Names }))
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
