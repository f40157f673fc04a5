/** What keeps Coterie from seeing the engine. */
import type { Finding } from "@coterie/election"
import { fewOf, rule } from "@coterie/election/rules"

import type { SharedFacts } from "../sharedFacts.ts"

/** A read that failed, in the words of the code that tried it. */
type FailedRead = Pick<Finding, "cause" | "remedy" | "summary"> & Partial<Pick<Finding, "level" | "members">>

/** Its facts are a read that failed, so there may be no reading. */
export const unreadableRule = rule({
  code: "engine.unreadable",
  level: "problem",
  detect: ({ members = [], ...failure }: FailedRead) => [{ ...failure, members }],
  summary: ({ summary }) => summary,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "An agent or `check` cannot read the engine's groups, or the health of its members. This finding cannot be muted.",
    seen: "The request fails or times out. The finding quotes the error.",
    remedy: "Fix the cause that it reports. If the engine has thousands of groups, raise `--timeout`."
  }
})

/** The finding about a read that failed. */
export const unreadable = (failure: FailedRead): ReadonlyArray<Finding> => unreadableRule.find(failure)

/** Members that only this machine cannot reach. */
export const outOfReach = rule({
  code: "member.outOfReach",
  level: "note",
  impairs: "view",
  detect: ({ reading }: SharedFacts) => {
    const members = reading.members.flatMap(({ isOutOfReach, name }) => (isOutOfReach === true ? [name] : []))
    return members.length === 0 ? [] : [{ members: members.toSorted() }]
  },
  summary: ({ members }) => `${fewOf(members)} cannot be reached from here, though the members report each other as up`,
  remedy: "for a verdict, run check or the agent where the members' own addresses can be reached",
  page: {
    meaning:
      "Coterie sees only part of the cluster, as through one forwarded port or a proxy. That is no fault of the cluster, but it leaves the verdict open: `check` ends with exit code 3, an agent's status is degraded, and no member may stop.",
    seen: "Only the address that was given answers, and the members report each other as up.",
    remedy:
      "Run `check` on a member's host, or elsewhere in the cluster's network. Give an agent a route to every member, or run an agent beside each."
  }
})
