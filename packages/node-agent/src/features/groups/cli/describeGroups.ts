/** Formats the groups for the terminal. */
import { problemLines } from "../../../cli/print/describeProblems.ts"
import type { Paint } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortMillis } from "../../../core/shortDuration.ts"
import type { GroupReport, GroupsReport } from "../responses.ts"
import { describeAction } from "./describeAction.ts"

const none = "-"

/** One line per group, with the agent that reports it: the agent beside the leader, if reachable. */
export const describeGroups = ({ groups, problems }: GroupsReport, paint: Paint): ReadonlyArray<string> => [
  ...tableLines(
    ["GROUP", "LEADER", "TERM", "VOTERS", "NEAREST", "AGENT", "WHY"].map(paint.strong),
    groups.map((group) => groupRow(group, paint))
  ),
  ...problemLines(problems, paint)
]

const groupRow = (
  {
    decision,
    electing,
    error,
    group,
    leader,
    node = none,
    quorumLost = false,
    self,
    term,
    voters
  }: GroupReport,
  paint: Paint
) => {
  if (error !== undefined) return [group, paint.bad("?"), none, none, none, node, error]
  const rtts = voters.flatMap(({ rttMs }) => (rttMs === undefined ? [] : [rttMs]))
  return [
    group,
    leader === undefined
      ? paint.bad(electing && !quorumLost ? "electing" : "none")
      : leader === self
        ? `${leader} *`
        : leader,
    term === undefined ? none : String(term),
    voters.map(({ id }) => id).join(",") || none,
    rtts.length === 0 ? none : shortMillis(Math.min(...rtts)),
    node,
    quorumLost ? "no quorum" : decision === undefined ? none : describeAction(decision.action)
  ]
}
