/** Merges the decisions and plans of several agents into one answer. */
import { leavesItToOthers } from "../../groups/reports/mergedReports.ts"
import type { OthersAnswers } from "../../groups/reports/peerAnswers.ts"
import type { DecisionsReport, LocalityPlanReport } from "../responses.ts"

/** The report's decisions, each with the node that made it. */
export const decisionsIn = ({ decisions, node }: DecisionsReport) =>
  decisions.map((decision) => ({ ...decision, node }))

/** The latest `limit` decisions of all, oldest first. */
export const mergeDecisions = (
  own: DecisionsReport,
  { answers, missing }: OthersAnswers<DecisionsReport>,
  limit: number
): DecisionsReport => {
  const all = [own, ...answers].flatMap(decisionsIn)
  return {
    ...own,
    decisions: (answers.length === 0 ? all : all.filter((decision) => !leavesItToOthers(decision)))
      .toSorted((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0))
      .slice(-limit),
    ...(missing === undefined ? {} : { missing })
  }
}

/** Each group once. Every agent reports the groups that it decides about. */
export const mergePlans = (
  own: LocalityPlanReport,
  { answers, missing }: OthersAnswers<LocalityPlanReport>
): LocalityPlanReport => ({
  ...own,
  groups: [
    ...new Map([...answers, own].flatMap(({ groups }) => groups.map((plan) => [plan.group, plan]))).values()
  ].toSorted((a, b) => (a.group < b.group ? -1 : 1)),
  ...(missing === undefined ? {} : { missing })
})
