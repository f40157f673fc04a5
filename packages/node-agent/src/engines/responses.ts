/** What reports say about an engine; `api/responses.ts` has the conventions. */
import { Schema } from "effect"

const Names = Schema.Array(Schema.String)

/** What would happen now if one host or zone failed. */
export const DomainLoss = Schema.Struct({
  kind: Schema.Literals(["host", "zone"]),
  name: Schema.String,
  members: Names,
  /** The groups that would stop, such as "stream ORDERS". */
  stops: Names,
  /** The groups that have no copy elsewhere. */
  loses: Names
})

/** What both `check` and `coterie engine` say about a replica of a group. */
export const replicaFields = {
  id: Schema.String,
  /** The engine's replication address; empty where it gives none. */
  address: Schema.String,
  role: Schema.Literals(["leader", "voter", "nonVoter"]),
  /** Absent if unknown. */
  answers: Schema.optional(Schema.Boolean),
  version: Schema.optional(Schema.String),
  /** The last log entry that it has applied, if the engine reports it. */
  position: Schema.optional(Schema.Finite),
  /** Log entries behind the leader. The two readings are up to about a second apart. */
  lag: Schema.optional(Schema.Finite)
}
