/** What the API answers about the agents' leader; `api/responses.ts` has the conventions. */
import { LeaderHandOver, LeadershipExplanation } from "@coterie/election"
import { Schema } from "effect"

/** Members that this node sees alive, and how many a majority takes. */
export const QuorumReport = Schema.Struct({
  alive: Schema.Natural,
  needed: Schema.Natural,
  present: Schema.Boolean
})

/** Where a group's leader is. Only an agent with the feature `replicas` knows that. */
export const leaderAddress = {
  leaderNode: Schema.optional(Schema.String),
  /** Where clients reach it. */
  leaderUrl: Schema.optional(Schema.String)
}

/** Who leads: the agents themselves, or a group of the engine. */
export const LeaderReport = Schema.Struct({
  schema: Schema.Literal("leader/v1"),
  /** The engine's group; absent for the agents' own leader. */
  group: Schema.optional(Schema.String),
  /** This node, by the id that the leader's would be compared with. */
  self: Schema.String,
  leader: Schema.optional(Schema.String),
  ...leaderAddress,
  isLeader: Schema.Boolean,
  /** For the agents' own leader, the term is a fencing token. */
  term: Schema.optional(Schema.Finite),
  quorum: Schema.optional(QuorumReport)
})
export type LeaderReport = typeof LeaderReport.Type

/** The agents' leader was asked to hand leadership over. */
export const TransferReport = Schema.Struct({
  schema: Schema.Literal("transfer/v1"),
  /** The node that answers. */
  node: Schema.String,
  ...LeaderHandOver.fields
})
export type TransferReport = typeof TransferReport.Type

/** Why the agents' leader leads and the other nodes do not. */
export const ExplainLeaderReport = Schema.Struct({
  schema: Schema.Literal("explain-leader/v1"),
  /** The node that was asked. */
  node: Schema.String,
  asOf: Schema.String,
  /** The node that explains: the leader, or the one that was asked. */
  servedBy: Schema.String,
  /** Why the leader does not explain itself, when another node had to: votes and lease are then not exact. */
  leaderSilence: Schema.optional(Schema.String),
  /** That the node that was asked has no vote of its own, and how it would get one. */
  noVote: Schema.optional(Schema.String),
  explanation: LeadershipExplanation
})
export type ExplainLeaderReport = typeof ExplainLeaderReport.Type
