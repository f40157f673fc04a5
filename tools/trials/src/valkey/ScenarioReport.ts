/** What a scenario showed, and what it must show. */
import type { Scenario } from "./scenarios.ts"
import type { Losses } from "./Writers.ts"

/** The longest that a client may wait for a write while slots move and no server is killed. */
const waitMillisMax = 300

/** What a scenario showed. */
export interface ScenarioReport extends Losses, Pick<Scenario, "busiestMax" | "isServerKilled" | "name"> {
  /** Writes of the busiest primary over the mean of all, before and after. */
  readonly busiestBefore: number
  readonly busiestAfter: number
  readonly slotsMoved: number
  readonly jobs: number
  readonly seconds: number
  /** The longest that a client waited for a write while the scenario ran. */
  readonly longestWaitMillis: number
  /** The longest that a move held up the clients of its source, as the agent measured it. */
  readonly longestPauseMillis: number
  /** What a tool said; empty when there is nothing to add. */
  readonly remark: string
}

/** What the reports show that they must not, one sentence each. */
export const brokenPromises = (reports: ReadonlyArray<ScenarioReport>): ReadonlyArray<string> => {
  const withoutMove = reports.find(({ busiestMax, isServerKilled }) => isServerKilled && busiestMax === undefined)
  return reports.flatMap((report) => {
    const { acknowledgedLost, busiestAfter, busiestMax = Infinity, confirmedLost, isServerKilled } = report
    const lostMax = isServerKilled ? (withoutMove?.acknowledgedLost ?? Infinity) : 0
    const waited = report.longestWaitMillis
    return [
      busiestAfter > busiestMax && `the busiest primary has ${busiestAfter.toFixed(3)} times the mean`,
      confirmedLost > 0 && `${confirmedLost} writes were lost that a replica had confirmed`,
      acknowledgedLost > lostMax && `${acknowledgedLost} acknowledged writes were lost, ${lostMax} without a move`,
      !isServerKilled && waited > waitMillisMax && `a client waited ${waited.toFixed(0)} ms`
    ].flatMap((problem) => (problem === false ? [] : [`${report.name}: ${problem}`]))
  })
}
