/** `coterie members`. */
import { Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { type Paint, printReport } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortDuration, shortMillis } from "../../../core/shortDuration.ts"
import { MemberListApi } from "../api.ts"
import { type MemberReport, MembersReport } from "../responses.ts"

export const showMembers = Effect.fnUntraced(function* (wide: boolean) {
  const members = yield* ask(MemberListApi, (agent) => agent.state.members())
  yield* printReport(MembersReport, members, (paint) => (wide ? describeMembersWide : describeMembers)(members, paint))
})

const none = "-"

const memberHeadings = ["NODE", "STATE", "SINCE", "ROLE", "ZONE", "ADDRESS"]

/** One line for each member; `*` marks the node that answered. */
export const describeMembers = ({ members }: MembersReport, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    memberHeadings.map(paint.strong),
    members.map((member) => memberRow(member, paint))
  )

const memberRow = ({ address, draining, id, leader, self, sinceMs, state, zone }: MemberReport, paint: Paint) => [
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
