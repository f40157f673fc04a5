/** This rule reports replicas whose profile has changed since their start. */
import { fewOf, plural, type Rule, rule } from "@coterie/election/rules"

import type { Round } from "./overview.ts"

export const outdated: Rule<Round> = rule({
  code: "replicas.outdated",
  level: "note",
  detect: ({ picture }: Round) => {
    const replicas = [...picture.groups.values()]
      .flatMap((group) => group.replicas)
      .filter(({ isOutdated, isRetired }) => isOutdated === true && !isRetired)
      .map(({ group, node }) => `${group} on ${node}`)
    return replicas.length === 0 ? [] : [{ members: [], replicas: replicas.toSorted() }]
  },
  summary: ({ replicas }) =>
    `the profile of ${plural(replicas.length, "replica")} has changed since the last start: ${fewOf(replicas)}`,
  remedy: "run coterie restart, without a command",
  page: {
    meaning:
      "A changed profile applies at a replica's next start, so these replicas still run with the earlier one.",
    seen: "The node's host lists the replica as outdated.",
    remedy:
      "Give every node the new profile, and run `coterie reload` for each. Then `coterie restart` without a command restarts these replicas, one node at a time."
  }
})
