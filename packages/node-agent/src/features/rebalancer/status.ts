/** The rebalancer in the status. */
import { Schema } from "effect"

import { shortDuration } from "../../cli/print/table.ts"
import { plural } from "../../core/listed.ts"
import { statusField } from "../../runtime/status/StatusField.ts"

/** How often it runs. With a Valkey Cluster also its mode, and how many slots the last plan of this node would move. */
export const rebalancerStatus = statusField({
  name: "rebalancer",
  schema: Schema.Struct({
    intervalMs: Schema.Finite,
    mode: Schema.optional(Schema.Literals(["advise", "act"])),
    wanted: Schema.optional(Schema.Natural)
  }),
  line: ({ intervalMs, mode, wanted }) =>
    [
      ...(mode === undefined ? [] : [mode]),
      `every ${shortDuration(intervalMs)}`,
      ...(wanted === undefined ? [] : [`${wanted === 0 ? "no slot" : plural(wanted, "slot")} should move`])
    ].join(", ")
})
