/** Merges several agents' reports. Each entry comes from the agent that is responsible for it. */
import type { PlacementDecision } from "@coterie/locality"

import { isQuorumLost } from "../../../engines/core/survival.ts"
import { outranks, type PolledGroup } from "../../../engines/groups/core/polledGroups.ts"
import { judgeGroups } from "../../../engines/groups/groupsReading.ts"
import type { GroupReport, GroupsReport } from "../responses.ts"
import type { OthersAnswers } from "./peerAnswers.ts"

/** Every group once, as reported by the agent beside its leader. */
export const mergeGroups = (own: GroupsReport, { answers, missing }: OthersAnswers<GroupsReport>): GroupsReport => {
  const rows = new Map<string, GroupReport>()
  for (const { groups, node } of [own, ...answers])
    for (const row of groups) {
      const known = rows.get(row.group)
      if (known === undefined || outranks(rank(row), rank(known))) rows.set(row.group, { ...row, node })
    }
  const beside = new Map(own.groups.map(({ group, self }) => [group, self]))
  const { error, ...head } = own
  // What others know makes up for an engine node that does not respond to this agent.
  const isAlone = answers.length === 0
  const reasons = [isAlone ? undefined : error, ...[own, ...answers].map((one) => one.missing), missing].filter(
    (reason) => reason !== undefined
  )
  return {
    ...head,
    asOf: [own, ...answers].map(({ asOf }) => asOf).toSorted()[0] ?? own.asOf,
    engine: own.engine ?? answers.find(({ engine }) => engine !== undefined)?.engine,
    // The replica beside the agent that was asked, not beside the agent that reported the group.
    groups: [...rows.values()].map((row) => Object.assign({}, row, { self: beside.get(row.group) })),
    ...(isAlone && { error }),
    missing: reasons.length === 0 ? undefined : reasons.join("; ")
  }
}

/** Adds the diagnosis of all agents together: an engine node without a quorum only reports an election. */
export const withDiagnosis = (
  report: GroupsReport,
  views: ReadonlyArray<PolledGroup>,
  muted: ReadonlyArray<string>
): GroupsReport => {
  const problems = judgeGroups(views, muted)
  const lost = new Set(views.filter(isQuorumLost).map(({ name }) => name))
  const groups = report.groups.map((row) => (lost.has(row.group) ? Object.assign({}, row, { quorumLost: true }) : row))
  return { ...report, groups, ...(problems.length > 0 && { problems }) }
}

/** Prefers the leader's own report, and among the agents beside one node that of the deciding agent. */
const rank = ({ decision, error, leader, self, term = 0 }: GroupReport): ReadonlyArray<number> => [
  error === undefined ? 1 : 0,
  leader === undefined ? 0 : 1,
  term,
  leader === self ? 1 : 0,
  decision === undefined || leavesItToOthers(decision) ? 0 : 1
]

/** Whether the decision only says that another agent decides. It is dropped if that agent reports too. */
export const leavesItToOthers = ({ action }: Pick<PlacementDecision, "action">): boolean =>
  action._tag === "Stay" && action.reason._tag === "notLeader" && action.reason.leader !== undefined
