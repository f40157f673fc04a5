/** Warns of options that the chosen policy does not use. */
import { Effect, Equal } from "effect"

import { LocalityOptions, type PolicyName } from "../LocalityOptions.ts"

const users: ReadonlyArray<readonly [ReadonlyArray<PolicyName>, ReadonlyArray<keyof LocalityOptions>]> = [
  [["nearestPeer"], ["rttThreshold"]],
  [["staticPreference"], ["preference"]],
  [
    ["quorumLatency"],
    ["payback", "minGain", "minGainRatio", "quorumShare", "minRounds", "allowEstimated", "allowUntargeted"]
  ],
  [
    ["quorumLatency", "staticPreference"],
    ["persistenceRounds", "persistence", "settle", "attemptsPerDay", "evacuationInterval", "strictAllReachable"]
  ]
]

/** An option with its default value causes no warning, because callers may pass options that are filled in already. */
export const warnOfIneffective = Effect.fnUntraced(function* (options: LocalityOptions) {
  const defaults = LocalityOptions.make({})
  for (const [policies, names] of users) {
    const changed = names.filter((name) => !Equal.equals(options[name], defaults[name]))
    if (changed.length > 0 && !policies.includes(options.policy))
      yield* Effect.logWarning(
        `LeaderLocality: the policy ${options.policy} ignores ${changed.join(", ")}; set policy to ${policies.join(" or ")}`
      )
  }
  if (options.policy === "staticPreference" && options.preference.length === 0)
    yield* Effect.logWarning("LeaderLocality: the policy staticPreference prefers no replica; set preference")
})
