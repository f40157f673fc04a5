/** Formats the report of `coterie check` for the terminal. */
import type { EngineReading } from "@coterie/election"
import { plural } from "@coterie/election/rules"

import { noteLines, problemLines, uncheckedLines } from "../../cli/print/describeProblems.ts"
import { describeStop } from "../../cli/print/describeStop.ts"
import { type Paint, plain } from "../../cli/print/output.ts"
import { printable } from "../../cli/print/table.ts"
import { proseMillis } from "../../core/shortDuration.ts"
import type { CheckedGroup } from "../../direct/survey/CheckedGroup.ts"
import type { CheckSection } from "../../runtime/engines/EngineSession.ts"
import type { CheckReport } from "./CheckReport.ts"
import { describeSurvival } from "./describeSurvival.ts"
import { describeTables } from "./describeTables.ts"

export interface CheckView {
  readonly title: string
  readonly reading: EngineReading
  readonly section: CheckSection | undefined
  readonly isVerbose: boolean
}

/** The verdict, the findings, and the tables. With `--without`, its answer is the verdict, and there is no table. */
export const describeCheck = (report: CheckReport, view: CheckView, paint: Paint): ReadonlyArray<string> => {
  const { findings, muted = [], notes, okToStop, problems, status, unchecked } = report
  const { isVerbose, reading, section } = view
  // The next line has a single problem in full.
  const verdict = headline(problems.length === 1 ? { ...report, reason: undefined } : report, view, paint)
  const found = [
    ...problemLines(problems, paint, findings),
    // The verdict has counted the muted findings, which the last note does too.
    ...noteLines(isVerbose || muted.length === 0 ? notes : notes.slice(0, -1), paint, findings)
  ]
  if (okToStop !== undefined) return [...describeStop(okToStop, paint, isVerbose), "", verdict, ...found]
  const caveats = uncheckedLines(unchecked, paint, isVerbose)
  const gain = status === "ok" ? (section?.gain ?? leaderGain(report.groups)) : undefined
  return [
    verdict,
    ...(found.length === 0 || isVerbose ? describeSurvival(report, reading) : []),
    ...found,
    ...(problems.length === 0 ? [] : [""]),
    ...tablesOf(report, view, paint),
    ...(gain === undefined ? [] : [printable(gain)]),
    ...caveats,
    ...unmeasuredLines(report, view, paint)
  ]
}

/** The engine's own table, unless members are missing from it. */
const tablesOf = ({ groups }: CheckReport, { isVerbose, reading, section }: CheckView, paint: Paint) => [
  ...(section !== undefined && reading.members.every(({ isOutOfReach }) => isOutOfReach !== true)
    ? section.lines(paint)
    : describeTables(reading, groups, paint, isVerbose)),
  ...(isVerbose ? (section?.details?.(paint) ?? []) : [])
]

const unmeasuredLines = ({ unmeasured }: CheckReport, { isVerbose }: CheckView, paint: Paint) =>
  isVerbose ? unmeasured.map((sentence) => `${paint.weak("not measured:")} ${printable(sentence)}`) : []

/** The first line of each format: the engine, the verdict, and its reason. */
export const headline = (report: CheckReport, { reading, title }: CheckView, paint: Paint = plain): string => {
  const { reason, status, url } = report
  const verdict = (status === "ok" ? paint.good : paint.bad)(verdictOf(report, reading))
  return printable(`${title} at ${url}: ${verdict}${reason === undefined ? "" : `: ${reason}`}`)
}

/** Such as "degraded, with an outage; 1 finding is muted". */
const verdictOf = ({ findings, muted = [], status }: CheckReport, { groups }: EngineReading): string =>
  [
    findings.some(({ level }) => level === "outage") ? `${status}, with an outage` : status,
    ...(groups.some(({ isFailingOver }) => isFailingOver === true) ? ["it is about to fail over by itself"] : []),
    ...(muted.length === 0 ? [] : [`${plural(muted.length, "finding")} muted`])
  ].join("; ")

/** Names the group that would gain most from another leader, and counts the others. */
const leaderGain = (groups: ReadonlyArray<CheckedGroup>): string | undefined => {
  const [best, ...others] = groups
    .flatMap(({ gain, group }) => (gain.verdict === "betterLeader" ? [{ ...gain, group }] : []))
    .toSorted((a, b) => b.savesMs - a.savesMs)
  const more = others.length === 0 ? "" : `; ${plural(others.length, "more group")} would gain too`
  return (
    best &&
    `${groups.length === 1 ? "" : `group ${best.group}: `}with ${best.leader} as the leader, each write would be at least ${proseMillis(best.savesMs)} faster${more}`
  )
}
