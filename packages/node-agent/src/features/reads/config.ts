/** The keys of `reads`. */
import { Schema } from "effect"

import { durationBetween, listOf, optional, Switch, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

/** Groups that one agent tracks at most. Each costs the engine a few requests per round. */
export const groupsMax = 64

export const readsSections = {
  reads: {
    enabled: withDefault(
      Switch,
      false,
      "Track the age of the local replica's data, and serve `/replica` and `/near`. The engine's user then needs read permission."
    ),
    interval: withDefault(
      durationBetween("50ms", "1m"),
      "500ms",
      "Time between two confirmations of the replica's age. A current replica's age is at most this interval plus a round trip."
    ),
    groups: optional(
      listOf(Schema.NonEmptyString, groupsMax),
      `The groups to track, as \`coterie groups\` names them. Default: all, up to ${groupsMax}.`
    )
  }
}

export type ReadsConfig = ConfigWith<typeof readsSections>
