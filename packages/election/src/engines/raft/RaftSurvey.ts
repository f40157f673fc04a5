/**
 * What the nodes of one Raft cluster answered, in the form that etcd and rqlite share. Each engine extends `NodeState`
 * with its own facts. Recordings hold it, so a later version may only add optional fields.
 */
import { Schema } from "effect"

import { MemberSilence } from "../../EngineReading.ts"
import { Validity } from "./Validity.ts"

const Flag = Schema.Boolean
const Count = Schema.Finite
const optional = Schema.optional
const Text = Schema.String

/** An entry of a node's list of members. */
export const ListedMember = Schema.Struct({
  /** The engine's own id. */
  id: Text,
  /** What operators call it. */
  name: Text,
  isVoter: Flag,
  /** Where its peers reach it, host:port. */
  peerAddress: Text,
  /** Where clients reach it; absent if the list does not say. */
  origin: optional(Text),
  /** Of its peer port, where that speaks HTTP or TLS. */
  peerOrigin: optional(Text)
})
export type ListedMember = typeof ListedMember.Type

/** What is behind a member's peer port. */
export const PeerPort = Schema.Struct({
  /**
   * `answers` includes a refusal over a certificate. `otherScheme`: it has TLS and its URL has none, or the reverse.
   * `blocked`: no connection comes about, unlike at the client port of that unreachable member.
   */
  state: Schema.Literals(["answers", "blocked", "otherScheme", "refused"]),
  /** In the form of `NodeState.clusterId`. */
  clusterId: optional(Text)
})
export type PeerPort = typeof PeerPort.Type

/** What a running node says about itself. Members are given by id. */
export const NodeState = Schema.Struct({
  /** Absent if it is too busy to say. */
  id: optional(Text),
  /** Where the engine has cluster ids. */
  clusterId: optional(Text),
  /** Where operators choose the ids, this tells two nodes with one id apart. */
  peerAddress: optional(Text),
  version: optional(Text),
  /** Differs after each start of its process. */
  runId: optional(Text),
  /** Empty if it has not joined a cluster, or does not tell. */
  members: Schema.Array(ListedMember),
  leader: optional(Text),
  /** It has a leader, but is too busy to name it. */
  hidesLeader: optional(Flag),
  /** Absent if it is too busy to say. */
  log: optional(Schema.Struct({ term: Count, committed: Count, applied: Count })),
  /** It served a linearizable read, which proves a quorum. Absent if that was not tried. */
  isConfirmed: optional(Flag),
  /** Its leader has sent it a heartbeat since this inspection began. */
  hearsLeader: optional(Flag),
  /** It has no vote, though the list of members gives it one. */
  lacksVote: optional(Flag),
  /** Its connections to other members, where it tells. */
  links: Schema.ReadonlyMap(Text, Schema.Union([Schema.Literal("up"), MemberSilence]))
})
/** What a running node says about itself. */
export type NodeState = typeof NodeState.Type

/** A node's counters of its traffic with each member, by id. */
export const PeerCounters = Schema.Struct({
  /** Of Raft's messages. */
  receivedBytes: Schema.ReadonlyMap(Text, Schema.Number),
  /** How many snapshots it has failed to send. */
  failedSnapshots: Schema.ReadonlyMap(Text, Schema.Number)
})

/** What the leader knows about unreachable members. */
export const LeaderReport = Schema.Struct({
  /** Its commit index when the inspection began. */
  committed: optional(Count),
  /** Its counters, a few heartbeats apart. */
  before: optional(PeerCounters),
  after: optional(PeerCounters),
  /** Raft's progress of each member, by id. */
  members: Schema.Record(Text, Schema.Struct({ match: Count, state: Text }))
})
export type LeaderReport = typeof LeaderReport.Type

const WatchedLink = Schema.Struct({ ids: Schema.Tuple([Text, Text]), isUp: Flag })
/** Whether anything has passed between two members. */
export type WatchedLink = typeof WatchedLink.Type

const Chain = Schema.Array(Validity)

const Surroundings = Schema.Struct({
  /** Origin of the configured node. */
  local: Text,
  /** By origin; by peer address for a member that is loading at an origin which we have guessed. */
  silences: Schema.ReadonlyMap(Text, MemberSilence),
  /** The members that the previous inspection found, each with the origin at which it was asked. */
  remembered: Schema.Array(ListedMember),
  /** By member id. They are asked only while something is wrong, and those that gave no clear answer are missing. */
  peerPorts: optional(Schema.ReadonlyMap(Text, PeerPort)),
  /** The leader is asked only while a member is unreachable. */
  leaderReport: optional(LeaderReport),
  /**
   * The links between followers that were watched, because they have failed before. Those without a clear result are
   * missing.
   */
  watchedLinks: optional(Schema.Array(WatchedLink)),
  /** Why the address that the configured node announces to clients fails, if it was tried. */
  announcedSilence: optional(MemberSilence),
  /** The outcome of a new TLS handshake with each member that has answered, by origin. */
  handshakes: optional(Schema.ReadonlyMap(Text, Schema.Union([Chain, MemberSilence]))),
  /** The certificates at the peer ports with TLS, by origin; empty if a port showed none. */
  peerChains: optional(Schema.ReadonlyMap(Text, Chain)),
  /** Our own client certificate. */
  ownChain: optional(Chain),
  /** When the inspection ended, in ms since 1970. */
  atMillis: optional(Count)
})

/** The fields of a survey whose nodes give this state. */
export const surveyFields = <State extends Schema.Top>(state: State) => ({
  ...Surroundings.fields,
  answers: Schema.Array(
    Schema.Struct({ origin: Text, first: state, last: optional(state), millisBetween: optional(Count) })
  )
})

/** The first answer of a node, and its latest if it was asked again. */
export interface NodeAnswers<State extends NodeState> {
  readonly origin: string
  readonly first: State
  readonly last?: State | undefined
  readonly millisBetween?: number | undefined
}

/**
 * All that one inspection has gathered. `data` is what the engine reads only when it is asked to read the members'
 * data.
 */
export type RaftSurvey<State extends NodeState, Data = unknown> = typeof Surroundings.Type & {
  readonly answers: ReadonlyArray<NodeAnswers<State>>
  readonly data?: Data | undefined
}
