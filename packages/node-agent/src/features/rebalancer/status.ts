/** The rebalancer in the status. */
import { plural } from "@coterie/election/rules"
import { Schema } from "effect"

import { shortDuration } from "../../core/shortDuration.ts"
import { statusField } from "../../runtime/status/StatusField.ts"
import { Unit } from "./responses.ts"

/** Its mode, how often it runs, and how many slots or shards the last plan would move. */
export const rebalancerStatus = statusField({
  name: "rebalancer",
  schema: Schema.Struct({
    intervalMs: Schema.Finite,
    mode: Schema.Literals(["advise", "act"]),
    wanted: Schema.optional(Schema.Natural),
    unit: Unit
  }),
  line: ({ intervalMs, mode, unit = "slot", wanted }) =>
    [
      mode,
      `every ${shortDuration(intervalMs)}`,
      ...(wanted === undefined ? [] : [`${wanted === 0 ? `no ${unit}` : plural(wanted, unit)} should move`])
    ].join(", ")
})
