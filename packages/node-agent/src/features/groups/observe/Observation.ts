/**
 * An agent sends its observation of the engine to the others in this format. Field names are part of the protocol. A
 * later version may only add fields, and they must be optional.
 */
import { Schema } from "effect"

import { EngineProblem } from "../../../engines/EngineSession.ts"
import { GroupObservation } from "../../../engines/groups/Observation.ts"
import { HandOver } from "../history/LeaderChange.ts"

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
  /** Time since the observation began. */
  ageMs: Schema.Finite,
  /** Where peers reach the agent; its host tells which replica it should sit beside. */
  address: Schema.optionalKey(Schema.String),
  /** The agent decides where leaders sit, or would with `mode: act`. */
  placesLeaders: Schema.Boolean,
  /** Why the engine does not list its groups. */
  trouble: Schema.optionalKey(EngineProblem),
  groups: Schema.Array(GroupObservation),
  /** What `groups` leaves out, as when the driver has reached its limit. */
  unlisted: Schema.optionalKey(Schema.String),
  /** Transfers that the agent has just asked for, oldest first. */
  handOvers: Schema.optionalKey(Schema.Array(HandOver)),
  outsiders: Schema.optionalKey(Schema.Array(RejectedPeer)),
  /** The agent sends the asker a hint when this observation changes. */
  hints: Schema.optionalKey(Schema.Boolean)
})

/** A cached observation: its agent, and when it began, in monotonic ms of this node. */
export interface AgentObservation extends Omit<typeof Observation.Type, "ageMs"> {
  readonly agent: string
  readonly seenAtMillis: number
}
