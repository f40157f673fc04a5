/** Reports as lines for people. */
import type {
  GroupReport,
  GroupsReport,
  MemberReport,
  MembersReport,
  StatusReport,
  ToldDecision
} from "../../../api/responses.ts"
import { noteLines, problemLines } from "../../../cli/describeProblems.ts"
import type { Paint } from "../../../cli/output.ts"
import { fieldLines, shortDuration, shortMillis, tableLines } from "../../../cli/table.ts"
import { listed } from "../../../core/listed.ts"
import { describeQuorum, leaderName } from "../../../runtime/election/describeLeadership.ts"
import { describeSummary } from "../../slots/cli/describeValkey.ts"
import { describeAction } from "./describeAction.ts"

const none = "-"

/** The agent at a glance, and below it what is wrong. */
export const describeStatus = (report: StatusReport, paint: Paint): ReadonlyArray<string> => {
  const { backend, election, locality, membership } = report
  const counts = (["alive", "suspect", "dead", "left"] as const)
    .filter((state) => state === "alive" || membership[state] > 0)
    .map((state) => `${membership[state]} ${state}`)
  return [
    ...fieldLines({
      status: report.status === "ok" ? paint.good("ok") : paint.bad(report.status),
      node: `${report.node} of cluster ${report.cluster}`,
      agent: `${report.version}, up ${shortDuration(report.uptimeMs)}`,
      members: counts.join(", "),
      leader:
        election &&
        `${leaderName(election.leader, election.isLeader)}, term ${election.term}, quorum ${describeQuorum(election.quorum)}`,
      backend:
        backend &&
        `${backend.engine}, ${plural(backend.groups, "group")}, ${backend.ledHere} led here${
          backend.leaderless > 0 ? `, ${backend.leaderless} without leader` : ""
        }${backend.unreadable > 0 ? `, ${backend.unreadable} unreadable` : ""}`,
      valkey: report.valkey && describeSummary(report.valkey),
      locality:
        locality &&
        `${locality.mode}, ${locality.policy} every ${shortDuration(locality.intervalMs)}, ${plural(locality.decisions, "decision")}`,
      rebalancer: report.rebalancer && describeRebalancer(report.rebalancer),
      operators: report.decided && describeDecided(report.decided)
    }),
    ...problemLines(report.problems, paint),
    ...noteLines(report.notes, paint)
  ]
}

const describeDecided = ({ drained, pausedUntil }: NonNullable<StatusReport["decided"]>): string =>
  [
    ...(drained.length === 0 ? [] : [`${listed(drained)} drained`]),
    ...(pausedUntil === undefined ? [] : [`nothing moves by itself until ${pausedUntil}`])
  ].join("; ")

const describeRebalancer = ({ intervalMs, mode, wanted }: NonNullable<StatusReport["rebalancer"]>): string =>
  [
    ...(mode === undefined ? [] : [mode]),
    `every ${shortDuration(intervalMs)}`,
    ...(wanted === undefined ? [] : [`${wanted === 0 ? "no slot" : plural(wanted, "slot")} should move`])
  ].join(", ")

const plural = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`

const memberHeadings = ["NODE", "STATE", "SINCE", "ROLE", "ZONE", "ADDRESS"]

/** One line for each member; `*` marks the node that answered. */
export const describeMembers = ({ members }: MembersReport, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    memberHeadings.map(paint.strong),
    members.map((member) => memberRow(member, paint))
  )

const memberRow = (
  { address, draining, id, leader, self, sinceMs, state, zone }: MemberReport,
  paint: Paint
) => [
  self ? `${id} *` : id,
  state === "alive" ? paint.good(state) : paint.bad(state),
  shortDuration(sinceMs),
  leader ? "leader" : draining === true ? "draining" : "member",
  zone ?? none,
  address ?? none
]

/** The same with what SWIM knows; `-` where nothing is known. */
export const describeMembersWide = ({ members }: MembersReport, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    [...memberHeadings, "VERSION", "RUN", "RTT", "WHY"].map(paint.strong),
    members.map((member) => [
      ...memberRow(member, paint),
      member.version ?? none,
      runOf(member),
      member.rttMs === undefined ? none : shortMillis(member.rttMs),
      whyMember(member)
    ])
  )

/** Generation and incarnation, which decide between two stories about one member. */
const runOf = ({ generation, incarnation }: MemberReport): string =>
  generation === undefined || incarnation === undefined ? none : `${generation}/${incarnation}`

const whyMember = (member: MemberReport): string => {
  const why = whyStanding(member)
  return member.reach === "unreachable" ? `${why}; does not answer calls` : why
}

const whyStanding = ({ reason, suspicion }: MemberReport): string => {
  if (reason === undefined || suspicion === undefined) return reason ?? none
  const { confirmedBy, leftMs } = suspicion
  const also = confirmedBy.length === 0 ? "" : `; confirmed by ${confirmedBy.join(", ")}`
  return `${reason}${also}; dead in ${shortDuration(leftMs)} unless it refutes`
}

/** One line for each group, with the agent that tells it: the one beside the leader, where that can be heard. */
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
      ? paint.bad(electing && !quorumLost ? "electing" : "nobody")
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

/** One line for each decision, oldest first. */
export const describeDecisions = (
  decisions: ReadonlyArray<ToldDecision>,
  paint: Paint
): ReadonlyArray<string> =>
  tableLines(["AT", "AGENT", "GROUP", "LEADER", "ACTION"].map(paint.strong), decisions.map(decisionRow))

/** One decision on a line of its own. */
export const describeDecision = (decision: ToldDecision): string => decisionRow(decision).join("  ")

const decisionRow = (decision: ToldDecision): ReadonlyArray<string> => [
  decision.at,
  decision.node ?? none,
  decision.group,
  decision.leader ?? none,
  describeAction(decision.action)
]
