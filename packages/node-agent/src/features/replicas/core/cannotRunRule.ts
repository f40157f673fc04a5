/** This rule reports replicas that their hosts cannot start. */
import { plural, type Rule, rule } from "@coterie/election/rules"

import type { Round } from "./overview.ts"

/** One finding for each node, because a bad profile or disk affects all of its replicas. */
export const cannotRun: Rule<Round> = rule({
  code: "replicas.cannotRun",
  level: "problem",
  detect: ({ picture }: Round) => {
    const broken = [...picture.groups.values()]
      .flatMap((group) => group.replicas)
      .filter(({ isBroken, isRetired, problem }) => isBroken === true && problem !== undefined && !isRetired)
      .toSorted((one, other) => (one.group < other.group ? -1 : 1))
    return [...Map.groupBy(broken, ({ node }) => node)].flatMap(([node, [first, ...others]]) =>
      first === undefined ? [] : [{ members: [], subject: node, first, others: others.length }]
    )
  },
  summary: ({ first: { group, name, node, problem }, others }) =>
    `${name} of group ${group}${others === 0 ? "" : `, and ${plural(others, "other replica")},`} cannot run on ${node}: ${problem}`,
  remedy: "fix the cause, or let the agents rebuild the replica after replicas.replaceAfter",
  page: {
    meaning: "A host cannot start a replica, so its group has one voter fewer.",
    seen: "The host lists the replica as broken, with a `problem`. The built-in host does so if the replica's data is gone, or five starts in a row have failed.",
    remedy:
      "Read the replica's log, and fix its profile or its disk; the host keeps trying. Otherwise the agents rebuild it after `replicas.replaceAfter`."
  }
})
