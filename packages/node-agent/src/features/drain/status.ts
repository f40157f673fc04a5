/** The overrides in the status. */
import { listed } from "@coterie/election/rules"
import { Schema } from "effect"

import { statusField } from "../../runtime/status/StatusField.ts"

/** What operators overrode, as far as this node has heard; absent while no node is drained and nothing is paused. */
export const overridesStatus = statusField({
  name: "decided",
  label: "operators",
  schema: Schema.Struct({
    drained: Schema.Array(Schema.String),
    pausedUntil: Schema.optional(Schema.String)
  }),
  line: ({ drained, pausedUntil }) =>
    [
      ...(drained.length === 0 ? [] : [`${listed(drained)} drained`]),
      ...(pausedUntil === undefined ? [] : [`automatic moves are paused until ${pausedUntil}`])
    ].join("; ")
})
