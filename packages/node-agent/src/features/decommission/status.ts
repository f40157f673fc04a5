/** Decommissions in the status. */
import { Schema } from "effect"

import { statusField } from "../../runtime/status/StatusField.ts"

/** Nodes that are leaving or have left, as far as this node has heard; absent while there are none. */
export const decommissionStatus = statusField({
  name: "decommission",
  label: "leaving",
  schema: Schema.Struct({
    leaving: Schema.optional(Schema.String),
    decommissioned: Schema.Array(Schema.String)
  }),
  line: ({ decommissioned, leaving }) =>
    [
      ...(leaving === undefined ? [] : [`${leaving} (coterie decommission shows how far)`]),
      ...(decommissioned.length === 0 ? [] : [`decommissioned: ${decommissioned.join(", ")}`])
    ].join("; ")
})
