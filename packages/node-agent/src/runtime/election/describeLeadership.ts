/** Who leads, why, and who is to lead, as lines for people. */
import type { LeadershipExplanation, LeadershipRule, MemberStanding } from "@coterie/election"

import type { Paint } from "../../cli/print/output.ts"
import { fieldLines, tableLines } from "../../cli/print/table.ts"
import { shortDuration } from "../../core/shortDuration.ts"
import type { ExplainLeaderReport, LeaderReport, TransferReport } from "./responses.ts"

const none = "-"

/** Who leads, and what that rests on. */
export const describeLeader = ({ group, isLeader, leader, quorum, term }: LeaderReport): ReadonlyArray<string> =>
  fieldLines({
    group,
    leader: leaderName(leader, isLeader),
    term: term === undefined ? undefined : String(term),
    quorum: quorum && describeQuorum(quorum)
  })

/** The leader's name, marked when it is the node that answers. */
export const leaderName = (leader: string | undefined, isSelf: boolean): string =>
  leader === undefined ? "none" : isSelf ? `${leader} (this node)` : leader

/** How many members are alive, and how many a majority takes. */
export const describeQuorum = ({ alive, needed, present }: NonNullable<LeaderReport["quorum"]>): string =>
  `${present ? "" : "lost: "}${alive} alive, ${needed} needed`

/** The state of a requested transfer so far. */
export const describeTransfer = ({ from, released, term, to }: TransferReport): ReadonlyArray<string> => [
  released
    ? `${from} has resigned from term ${term}; ${to} is next`
    : `${from} will resign from term ${term} when its work has stopped; ${to} is next`
]

/** Why the leader leads; below it every member, its vote, and why it does not lead. */
export const describeExplanation = (
  { explanation, leaderSilence, node, noVote, servedBy }: ExplainLeaderReport,
  paint: Paint
): ReadonlyArray<string> => {
  const { leader, leaseLeftMillis, rule, term } = explanation
  return [
    ...fieldLines({
      leader: leader === undefined ? paint.bad("none") : leader,
      why: rules[rule](explanation),
      term: `${term}, a fencing token`,
      lease: leaseLeftMillis === undefined ? undefined : `${shortDuration(leaseLeftMillis)} left`,
      source: leaderSilence === undefined ? servedBy : `${node}, because ${leaderSilence}`,
      note: noVote
    }),
    "",
    ...tableLines(
      ["NODE", "VOTE", "STANDING", "WHY"].map(paint.strong),
      explanation.members.map((member) => standingRow(member, leader))
    )
  ]
}

const standingRow = (
  { detail, grants, id, reason }: MemberStanding,
  leader: string | undefined
): ReadonlyArray<string> => [
  id === leader ? `${id} *` : id,
  grants === undefined ? none : grants ? "granted" : "not granted",
  reason,
  detail
]

/** The rule that fired, in words. */
const rules: Readonly<Record<LeadershipRule, (explanation: LeadershipExplanation) => string>> = {
  onlyCandidate: () => "no other member is alive and eligible",
  mostPreferred: () => "it has the smallest id of the live, eligible members",
  incumbentKept: () => "it led before; a smaller id is alive but has not taken over yet",
  leaseHeld: () => "it holds the lease in the lease store",
  handingOver: () => "it leads until its work has stopped, and then resigns",
  noQuorum: ({ self }) => `${self} does not see a majority of the members alive`,
  bootHold: ({ self }) => `${self} restarted, and votes that it granted before may still be valid`,
  votesPending: () => "a candidate is waiting for votes",
  waitingForExpiry: () => "an earlier vote or lease must expire first",
  waitingForPreferred: () => "there is no leader, and another member is first in line",
  nextMove: ({ self }) => `there is no leader, and ${self} is next in line`,
  standingBack: ({ self }) => `${self} resigned and is not a candidate for now; no other member has taken over`,
  storeUnreachable: () => "the last call to the lease store failed"
}
