/** Locality in the status. */
import { plural } from "@coterie/election/rules"
import { Schema } from "effect"

import { shortDuration } from "../../core/shortDuration.ts"
import { statusField } from "../../runtime/status/StatusField.ts"

/** How this agent places leaders, and how many decisions it keeps. */
export const localityStatus = statusField({
  name: "locality",
  schema: Schema.Struct({
    mode: Schema.String,
    policy: Schema.String,
    intervalMs: Schema.Finite,
    decisions: Schema.Natural
  }),
  line: ({ decisions, intervalMs, mode, policy }) =>
    `${mode}, ${policy} every ${shortDuration(intervalMs)}, ${plural(decisions, "decision")}`
})
