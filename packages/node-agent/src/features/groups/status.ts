/** Shows the engine's groups in the status. */
import { plural } from "@coterie/election/rules"
import { Schema } from "effect"

import { statusField } from "../../runtime/status/StatusField.ts"

/** The groups as the engine node beside this agent reports them. */
export const backendStatus = statusField({
  name: "backend",
  schema: Schema.Struct({
    engine: Schema.String,
    groups: Schema.Natural,
    ledHere: Schema.Natural,
    leaderless: Schema.Natural,
    unreadable: Schema.Natural
  }),
  line: ({ engine, groups, leaderless, ledHere, unreadable }) =>
    [
      engine,
      plural(groups, "group"),
      `${ledHere} led here`,
      ...(leaderless > 0 ? [`${leaderless} without leader`] : []),
      ...(unreadable > 0 ? [`${unreadable} unreadable`] : [])
    ].join(", ")
})
