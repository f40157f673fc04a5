/** Formats the groups for the terminal. */
import { problemLines } from "../../../cli/print/describeProblems.ts"
import type { Paint } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortMillis } from "../../../core/shortDuration.ts"
import type { GroupReport, GroupsReport } from "../responses.ts"
import { describeAction } from "./describeAction.ts"

const none = "-"

/** More groups are summed up by leader. */
const listedMax = 50
/** Rows for groups that need attention, below that sum. */
const notableMax = 20

/**
 * One line per group, with the agent that reports it: the agent beside the leader, if reachable. Many groups are summed
 * up, unless `all` are wanted.
 */
export const describeGroups = (
  { groups, problems }: GroupsReport,
  paint: Paint,
  all = false
): ReadonlyArray<string> => [
  ...(all || groups.length <= listedMax ? groupTable(groups, paint) : summary(groups, paint)),
  ...problemLines(problems, paint)
]

const groupTable = (groups: ReadonlyArray<GroupReport>, paint: Paint) =>
  tableLines(
    ["GROUP", "LEADER", "TERM", "VOTERS", "NEAREST", "AGENT", "WHY"].map(paint.strong),
    groups.map((group) => groupRow(group, paint))
  )

const summary = (groups: ReadonlyArray<GroupReport>, paint: Paint): ReadonlyArray<string> => {
  const led = Map.groupBy(groups, ({ leader }) => leader)
  const voters = new Set(groups.flatMap((group) => group.voters.map(({ id }) => id)))
  const leaderless = led.get(undefined) ?? []
  const waiting = groups.filter((group) => group.leader !== undefined && isWaiting(group))
  const shown = [...leaderless, ...waiting].slice(0, notableMax)
  return [
    ...tableLines(["LEADER", "GROUPS"].map(paint.strong), [
      ...[...voters].toSorted().map((id) => [id, String(led.get(id)?.length ?? 0)]),
      ...(leaderless.length === 0 ? [] : [[paint.bad("none or unknown"), String(leaderless.length)]])
    ]),
    ...(shown.length === 0 ? [] : ["", ...groupTable(shown, paint)]),
    paint.weak(
      `${groups.length} groups${waiting.length === 0 ? "" : `, ${waiting.length} with a leader that should move`}; --all lists each one`
    )
  ]
}

/** Whether the agents want another leader, and have not moved it yet. */
const isWaiting = ({ decision }: GroupReport): boolean => {
  if (decision === undefined) return false
  const { action } = decision
  return action._tag === "Transfer"
    ? action.outcome._tag !== "moved"
    : action.reason._tag === "draining" || ("target" in action.reason && action.reason.target !== undefined)
}

const groupRow = (
  { decision, electing, error, group, leader, node = none, quorumLost = false, self, term, voters }: GroupReport,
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
