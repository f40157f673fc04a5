/** Decommissions in the status. */
import { Schema } from "effect"

import { statusField } from "../../runtime/status/StatusField.ts"

/** The node that is leaving, as far as this node has heard. Otherwise only an agent that has itself left has the field. */
export const decommissionStatus = statusField({
  name: "decommission",
  label: "leaving",
  schema: Schema.Struct({
    leaving: Schema.optional(Schema.String),
    decommissioned: Schema.Array(Schema.String)
  }),
  line: ({ decommissioned, leaving }) =>
    leaving === undefined
      ? `decommissioned: ${decommissioned.join(", ")}`
      : `${leaving} (coterie decommission shows how far)`
})
