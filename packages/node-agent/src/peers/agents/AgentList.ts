/** The list of agents as it is stored and sent. Agents of different releases read it: add only optional fields. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"

/** The agents' peers and voters. */
export const AgentList = Schema.Struct({
  version: Schema.Natural,
  peers: Schema.Array(Schema.Struct({ id: NodeId, address: Schema.optional(Schema.String) })),
  voters: Schema.Array(Schema.Struct({ id: NodeId, folder: Schema.optional(Schema.String) })),
  recovery: Schema.optional(
    Schema.Struct({ term: Schema.Natural, lost: Schema.Array(NodeId), votersBefore: Schema.Natural })
  ),
  moved: Schema.optional(Schema.Struct({ wanted: Schema.Natural, former: Schema.Array(NodeId) }))
})

/** What an agent tells the leader about itself. `folder` is absent unless it is meant to vote, or is a spare. */
export const AgentReport = Schema.Struct({
  address: Schema.optional(Schema.String),
  folder: Schema.optional(Schema.String),
  votes: Schema.Boolean,
  isFounder: Schema.optional(Schema.Boolean),
  /** It accepts a vote, but asks for none. */
  isSpare: Schema.optional(Schema.Boolean)
})
/** What an agent tells the leader about itself. */
export type AgentReport = typeof AgentReport.Type
