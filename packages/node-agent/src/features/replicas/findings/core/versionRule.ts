/** This rule reports nodes whose programs do not fit a group's version. */
import { fewOf, rule, type Rule } from "@coterie/election/rules"

import type { Round } from "../../scheduler/core/Round.ts"
import { versionMismatch } from "../../scheduler/core/versions.ts"

export const wrongVersion: Rule<Round> = rule({
  code: "replicas.wrongVersion",
  level: "problem",
  detect: ({ cluster: { groups, nodes } }: Round) => {
    const byProblem = new Map<string, { readonly nodes: Set<string>; readonly groups: Set<string> }>()
    for (const group of groups.values())
      for (const node of nodes.values()) {
        const own = group.replicas.find((one) => one.node === node.id)
        const problem = own === undefined ? versionMismatch(node, group) : own.versionProblem
        if (problem === undefined) continue
        const same = byProblem.get(problem) ?? { nodes: new Set(), groups: new Set() }
        byProblem.set(problem, { nodes: same.nodes.add(node.id), groups: same.groups.add(group.group) })
      }
    return Array.from(byProblem, ([problem, same]) => ({
      members: [],
      subject: fewOf([...same.nodes].toSorted()),
      names: [...same.groups].toSorted(),
      problem
    }))
  },
  summary: ({ names, problem, subject }) => `the program on ${subject} cannot run ${fewOf(names)}: ${problem}`,
  page: {
    meaning:
      "A node gets no new replica of these groups. A replica that it has keeps running, but would stay down after an exit or a reboot.",
    seen: "The version of the profile's program does not fit that of the group's oldest member, or of the program that last ran the replica.",
    remedy: "Install the version that the finding names. `skipVersionCheck` in the profile overrides the rule."
  }
})
