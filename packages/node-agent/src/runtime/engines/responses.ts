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
