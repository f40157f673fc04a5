/** `coterie check --format`: the report for Nagios and for Prometheus. */
import type { EngineMember, Finding } from "@coterie/election"

import { noteLines, problemLines } from "../../cli/print/describeProblems.ts"
import { gauges, type PluginResult, pluginResult, type Sample } from "../../cli/print/monitoringFormats.ts"
import { plain } from "../../cli/print/output.ts"
import { answering } from "../../direct/survey/core/expectations.ts"
import type { CheckReport } from "./CheckReport.ts"
import { type CheckView, headline } from "./describeCheck.ts"

const levels = ["outage", "problem", "note"] as const

const countOf = (findings: ReadonlyArray<Finding>, wanted: Finding["level"]): number =>
  findings.filter(({ level }) => level === wanted).length

/** An outage is critical, any other problem is a warning, and an open verdict is unknown. */
export const nagiosReport = (report: CheckReport, view: CheckView): PluginResult => {
  const { findings, members, muted = [], notes, problems, status } = report
  const degraded = countOf(findings, "outage") > 0 ? "CRITICAL" : "WARNING"
  const sizes = members.flatMap(({ storage }) =>
    storage?.limitBytes === undefined || storage.limitBytes <= 0 ? [] : (100 * storage.usedBytes) / storage.limitBytes
  )
  const data = [
    ...levels.map((level) => `${level}s=${countOf(findings, level)};;;0`),
    `muted=${muted.length};;;0`,
    `members_answering=${answering(members)};;;0;${members.length}`,
    ...(sizes.length === 0 ? [] : [`storage_used=${Math.max(...sizes).toFixed(1)}%`])
  ]
  const lines = problemLines(problems, plain, findings)
  return pluginResult(
    ({ ok: "OK", degraded, unknown: "UNKNOWN" } as const)[status],
    [
      // An alert shows only the first line, so a single problem stands there.
      ...(problems.length === 1
        ? [`${headline(report, view)} [${findings[0]?.code}]`, ...lines.slice(1)]
        : [headline(report, view), ...lines]),
      ...noteLines(notes, plain, findings)
    ],
    ` | ${data.join(" ")}`
  )
}

/**
 * Prometheus's text format. `target` tells the clusters of one collector apart. Without a report, there is only
 * `coterie_check_up 0`.
 */
export const prometheusLines = (target: string, report: CheckReport | undefined): ReadonlyArray<string> => {
  const gauge = gauges("coterie_check", { target })
  const up = gauge("up", "Whether the engine could be read.", [[{}, report !== undefined]])
  if (report === undefined) return up
  const { engine, findings, members, muted = [], status } = report
  const byMember = (value: (member: EngineMember) => Sample[1]) =>
    members.map((member): Sample => [{ member: member.name }, value(member)])
  return [
    ...up,
    ...gauge(
      "status",
      "1 for the verdict, 0 for the others.",
      ["ok", "degraded", "unknown"].map((one) => [{ engine, status: one }, one === status])
    ),
    ...gauge("findings", "Findings by code and level.", byCode(findings)),
    ...gauge("muted_findings", "Muted findings by code and level.", byCode(muted)),
    ...gauge(
      "member_up",
      "Whether the member answers; absent if it cannot be reached from here.",
      byMember(({ isOutOfReach, silence }) => (isOutOfReach === true ? undefined : silence === undefined))
    ),
    ...gauge(
      "member_storage_used_bytes",
      "Size of the member's data.",
      byMember(({ storage }) => storage?.usedBytes)
    ),
    ...gauge(
      "member_storage_limit_bytes",
      "Size at which the member refuses writes or evicts.",
      byMember(({ storage }) => storage?.limitBytes)
    )
  ]
}

const byCode = (findings: ReadonlyArray<Finding>): ReadonlyArray<Sample> =>
  [...Map.groupBy(findings, ({ code }) => code)].flatMap(([code, same]) =>
    levels.flatMap((level): Array<Sample> =>
      countOf(same, level) === 0 ? [] : [[{ code, level }, countOf(same, level)]]
    )
  )
