/** A mark or a lasting finding about a replica's data. Every agent stores all of them, in a file of their own. */
import { Schema } from "effect"

import { named, Text } from "./records.ts"

/** A later version may only add kinds and optional fields. */
export const Mark = Schema.Struct({
  ...named,
  /** A `MarkKind`, or one of a later release. */
  kind: Schema.String,
  /** A cleared mark stays on record, so that an agent that has missed the change cannot bring it back. */
  isSet: Schema.Boolean,
  revision: Schema.Natural,
  reason: Text,
  /** The process of the replica that has shown the damage. */
  runId: Text
})
export type Mark = typeof Mark.Type
