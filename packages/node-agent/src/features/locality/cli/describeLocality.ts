/** Why a group is led from where it is, and what would be if, as lines for people. */
import { listed } from "@coterie/election/rules"
import type { GroupPlanReport, LocalityAction, PlacementReport, VoterExplanation } from "@coterie/locality"

import { problemLines } from "../../../cli/print/describeProblems.ts"
import type { Paint } from "../../../cli/print/output.ts"
import { fieldLines, tableLines } from "../../../cli/print/table.ts"
import { proseMillis, shortDuration, shortMillis } from "../../../core/shortDuration.ts"
import type { ExplainGroupReport, LocalityPlanReport } from "../responses.ts"

const none = "-"

/** The diagnosis in a sentence, the rule that fired, and every voter as leader; `*` marks the leader. */
export const describeGroupExplanation = (
  { explanation, node, problems, since }: ExplainGroupReport,
  paint: Paint
): ReadonlyArray<string> => {
  const { action, best, decidedAgoMillis, gainMillis, leader, neededMillis, voters } = explanation
  const { term } = since ?? explanation
  const leaderNow = since === undefined ? leader : since.leader
  const before = since === undefined || leader === undefined ? "" : `, while ${leader} led`
  return [
    ...fieldLines({
      group: explanation.group,
      leader: leaderNow ?? "none",
      term: term === undefined ? undefined : String(term),
      why: explanation.summary,
      rule: `${ruleOf(action)} (${explanation.policy}, mode ${explanation.mode})`,
      best: best === leader ? undefined : best,
      gain:
        gainMillis === undefined || best === leader
          ? undefined
          : `${proseMillis(gainMillis)}${neededMillis === undefined ? "" : `; a move needs at least ${proseMillis(neededMillis)}`}`,
      wait: waitOf(action),
      decided: `${shortDuration(decidedAgoMillis)} ago${before}`,
      source: node
    }),
    ...problemLines(problems, paint),
    ...(voters.length === 0
      ? []
      : [
          "",
          ...tableLines(
            ["VOTER", "RTT", "QUORUM", "SCORE", "MAY LEAD"].map(paint.strong),
            voters.map((voter) => voterRow(voter, leader))
          )
        ])
  ]
}

/** The word by which metrics, logs and decisions know it too. */
const ruleOf = (action: LocalityAction): string => (action._tag === "Stay" ? action.reason._tag : action.outcome._tag)

const waitOf = (action: LocalityAction): string | undefined =>
  action._tag === "Stay" && "remainingMillis" in action.reason && action.reason.remainingMillis !== undefined
    ? shortDuration(action.reason.remainingMillis)
    : undefined

const voterRow = (
  { commitMillis, id, obstacle, rttMillis, scoreMillis }: VoterExplanation,
  leader: string | undefined
): ReadonlyArray<string> => [
  id === leader ? `${id} *` : id,
  millisOr(rttMillis),
  millisOr(commitMillis),
  millisOr(scoreMillis),
  obstacle === undefined ? "yes" : `no, ${obstacles[obstacle]}`
]

const obstacles: Readonly<Record<NonNullable<VoterExplanation["obstacle"]>, string>> = {
  away: "it does not answer",
  draining: "it is draining",
  excluded: "it is excluded",
  lagging: "it lags behind",
  failedLately: "the last attempt failed"
}

const millisOr = (millis: number | undefined): string => (millis === undefined ? none : shortMillis(millis))

/** Each group before and after, and what losing one more voter would cost. */
export const describePlan = ({ groups, problems }: LocalityPlanReport, paint: Paint): ReadonlyArray<string> =>
  groups.length === 0
    ? problemLines(problems, paint)
    : [
        ...tableLines(
          ["GROUP", "NOW", "THEN", "BEST", "THEN THE AGENT"].map(paint.strong),
          groups.map(({ after, before, group }) => [
            group,
            before.quorumLost ? paint.bad("no quorum") : placed(before.leader, before.leaderMillis),
            after.quorumLost ? paint.bad("no quorum") : placed(after.leader, after.leaderMillis),
            placed(after.best, after.bestMillis),
            conduct(after)
          ])
        ),
        ...groups.flatMap(lossLines),
        ...problemLines(problems, paint)
      ]

const placed = (voter: string | undefined, millis: number | undefined): string =>
  voter === undefined ? "none" : millis === undefined ? voter : `${voter} at ${shortMillis(millis)}`

const conduct = ({ leader, quorumLost, reason, target }: PlacementReport): string => {
  if (quorumLost) return "waits for voters"
  if (target !== undefined) return `moves it to ${target}`
  return leader === undefined ? "waits for the election" : `stays, ${reason ?? "no reason given"}`
}

const lossLines = ({ after, group, losses }: GroupPlanReport): ReadonlyArray<string> => {
  if (after.quorumLost) return []
  const fatal = losses.filter(({ quorumLost }) => quorumLost).map(({ voter }) => voter)
  const dear = losses.flatMap(({ costMillis, quorumLost, voter }) =>
    quorumLost || costMillis === undefined || costMillis < 1 ? [] : [`${voter} +${shortMillis(costMillis)}`]
  )
  return [
    ...(fatal.length === 0 ? [] : [`${group}: losing ${listed(fatal, "or")} too would lose the quorum`]),
    ...(dear.length === 0 ? [] : [`${group}: cost of losing one more voter: ${dear.join(", ")}`])
  ]
}
