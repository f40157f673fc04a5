/**
 * What a poll is made of. A driver's response becomes an observation at once. Agents exchange observations and
 * recordings hold them, so a later version may only add optional fields.
 */
import type { GroupStatus } from "@coterie/election"
import { Schema } from "effect"

import { EngineProblem } from "../EngineSession.ts"

/** A replica as the engine names it; some engines give no address. */
const Replica = Schema.Struct({ id: Schema.String, address: Schema.String })

/**
 * One group, as one engine node shows it. With `trouble`, the other fields are from the last successful read, and empty
 * if there was none.
 */
export const GroupObservation = Schema.Struct({
  group: Schema.String,
  trouble: Schema.optionalKey(EngineProblem),
  /** The replica beside the agent. */
  self: Schema.optionalKey(Schema.String),
  /** With `trouble`: the replica's process answers all the same, as that of NATS does without a quorum. */
  awake: Schema.optionalKey(Schema.Boolean),
  leader: Schema.optionalKey(Schema.String),
  term: Schema.optionalKey(Schema.Finite),
  electing: Schema.Boolean,
  voters: Schema.Array(Replica),
  nonVoters: Schema.Array(Replica),
  /** Version of the replica beside the agent, and the last log entry that it has applied. */
  version: Schema.optionalKey(Schema.String),
  applied: Schema.optionalKey(Schema.Finite),
  alarms: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Expected ms of a write with each voter as leader; only the agent beside the leader knows it. */
  costs: Schema.optionalKey(Schema.Record(Schema.String, Schema.Finite))
})
export type GroupObservation = typeof GroupObservation.Type

export const observeGroup = (
  { alarms, applied, electing, group, leader, nonVoters, self, term, version, voters }: GroupStatus,
  costs: GroupObservation["costs"]
): GroupObservation => ({
  group,
  self,
  electing,
  voters,
  nonVoters,
  ...(leader === undefined ? {} : { leader }),
  ...(term === undefined ? {} : { term }),
  ...(version === undefined ? {} : { version }),
  ...(applied === undefined ? {} : { applied }),
  ...(alarms === undefined ? {} : { alarms }),
  ...(costs === undefined ? {} : { costs })
})

/** An agent that should be a member and is not. */
export const RejectedPeer = Schema.Struct({
  id: Schema.optionalKey(Schema.String),
  /** The agent that is running at its address, if any. */
  instead: Schema.optionalKey(Schema.String),
  /** Why it is not a member, and what to do. */
  detail: Schema.String
})
export type RejectedPeer = typeof RejectedPeer.Type

/** What one agent sees of the engine. */
export const Observation = Schema.Struct({
  /** Where peers reach the agent; its host tells which replica it should sit beside. */
  address: Schema.optionalKey(Schema.String),
  /** The agent decides where leaders sit, or would with `mode: act`. */
  placesLeaders: Schema.Boolean,
  /** Why the engine does not list its groups. */
  trouble: Schema.optionalKey(EngineProblem),
  groups: Schema.Array(GroupObservation),
  /** What `groups` leaves out, as when the driver has reached its limit. */
  unlisted: Schema.optionalKey(Schema.String),
  outsiders: Schema.optionalKey(Schema.Array(RejectedPeer))
})

/** A cached observation: its agent, and when it began, in monotonic ms of this node. */
export type AgentObservation = typeof Observation.Type & {
  readonly agent: string
  readonly seenAtMillis: number
}
