/** Formats the report of `coterie check` for the terminal. */
import type { EngineReading } from "@coterie/election"
import { listed, plural } from "@coterie/election/rules"

import { noteLines, problemLines, uncheckedLines } from "../../cli/print/describeProblems.ts"
import { type Paint, plain } from "../../cli/print/output.ts"
import { printable } from "../../cli/print/table.ts"
import { proseMillis } from "../../core/shortDuration.ts"
import type { CheckedGroup } from "../../direct/survey/CheckedGroup.ts"
import { okToStop } from "../../engines/core/okToStop.ts"
import { placeOf } from "../../engines/core/survival.ts"
import type { CheckSection } from "../../engines/EngineSession.ts"
import type { CheckReport } from "./CheckReport.ts"
import { describeStop } from "./describeStop.ts"
import { describeTables } from "./describeTables.ts"

export interface CheckView {
  readonly title: string
  readonly reading: EngineReading
  readonly section: CheckSection | undefined
  readonly isVerbose: boolean
}

/** The verdict, the findings, and the tables. With `--without`, its answer is the verdict, and there is no table. */
export const describeCheck = (report: CheckReport, view: CheckView, paint: Paint): ReadonlyArray<string> => {
  const { findings, muted = [], notes, okToStop, problems, status, unchecked, unmeasured } = report
  const { isVerbose, reading, section } = view
  // A single problem appears in full on the next line, so the headline omits it.
  const verdict = headline(problems.length === 1 ? { ...report, reason: undefined } : report, view, paint)
  const found = [
    ...problemLines(problems, paint, findings),
    // The last note counts the muted findings, which the verdict has done already.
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
    ...(isVerbose ? unmeasured.map((sentence) => `${paint.weak("not measured:")} ${printable(sentence)}`) : [])
  ]
}

/**
 * The line about the loss of a host or a zone. It promises survival only if everything that a failover depends on was
 * read, and `ok-to-stop` would allow each host or zone to stop. If only the layout is known to be good, the line says
 * how the replicas are spread. It is omitted if a finding is muted, because that finding could contradict it.
 */
const describeSurvival = (
  { losses, muted = [], status }: CheckReport,
  reading: EngineReading
): ReadonlyArray<string> => {
  if (status !== "ok" || muted.length > 0 || reading.groups.length === 0) return []
  const spread = (["host", "zone"] as const)
    .filter((kind) => reading.members.every((member) => placeOf(kind, member) !== undefined))
    .map((kind) => ({ kind, domains: losses.filter((loss) => loss.kind === kind) }))
    .filter(({ domains }) => domains.every(({ stops }) => stops.length === 0))
  if (spread.length === 0) return []
  const isRead = reading.unchecked.every(({ isOfFailOver }) => isOfFailOver !== true)
  const survived = spread
    .filter(({ domains }) => isRead && domains.every(({ members }) => okToStop(reading, members).isOk))
    .map(({ kind }) => kind)
  return survived.length > 0
    ? [`It survives the loss of any one ${listed(survived, "or")}.`]
    : [`Its members are spread over ${listed(spread.map(({ domains, kind }) => plural(domains.length, kind)))}.`]
}

/** The engine's own table, unless members are missing from it. */
const tablesOf = ({ groups }: CheckReport, { isVerbose, reading, section }: CheckView, paint: Paint) => [
  ...(section !== undefined && reading.members.every(({ isOutOfReach }) => isOutOfReach !== true)
    ? section.lines(paint)
    : describeTables(reading, groups, paint, isVerbose)),
  ...(isVerbose ? (section?.details?.(paint) ?? []) : [])
]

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
