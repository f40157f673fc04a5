/**
 * What the API answers; each shape names its version in `schema`, and only a new version may drop or change a field.
 *
 * Times are RFC 3339 UTC, durations are in ms with the suffix `Ms`. A part of the agent that is off leaves its fields
 * out.
 */
import { DateTime, Effect, Schema } from "effect"

/** Why an answer for the whole cluster is not complete: who could not be heard, and what to do. */
export const missing = Schema.optional(Schema.String)

/** Now, as reports write it. */
export const asOf = Effect.map(DateTime.now, DateTime.formatIso)
