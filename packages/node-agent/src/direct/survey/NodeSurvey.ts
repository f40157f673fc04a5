/** The response of one node of an engine with groups. */
import { Schema } from "effect"

import { EngineProblem } from "../../engines/EngineSession.ts"
import { GroupObservation } from "../../engines/groups/Observation.ts"

/** One node of the engine. */
export const NodeSurvey = Schema.Struct({
  name: Schema.String,
  /** The address that it advertises to clients. */
  url: Schema.String,
  /** Its groups; empty if it could not be read. */
  groups: Schema.Array(GroupObservation),
  /** Why some or all of its groups could not be read. */
  problem: Schema.optional(EngineProblem),
  /** Round trips from this machine, in ms. */
  probes: Schema.Array(Schema.Finite),
  /** Round trips that the engine measured itself. */
  links: Schema.Array(Schema.Struct({ from: Schema.String, to: Schema.String, millis: Schema.Finite }))
})
export type NodeSurvey = typeof NodeSurvey.Type
