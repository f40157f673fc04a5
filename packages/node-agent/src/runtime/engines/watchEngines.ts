/** Puts the engines' findings into the status, and watches them for events, logs and a metric. */
import type { Finding } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Duration, Effect, type Latch, Metric, Option } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { leavesVerdictOpen } from "../../engines/core/diagnose.ts"
import { unreadableRule } from "../../engines/core/rules/reading.ts"
import { type EngineHealth, type EngineReport, findingsOf } from "../../engines/EngineHealth.ts"
import type { Checked } from "../status/core/problemChanges.ts"
import { Status } from "../status/Status.ts"
import { type CheckState, confirmMillis, restMillis } from "./core/checkPace.ts"
import { OpenEngines } from "./OpenEngines.ts"

type Reports = ReadonlyArray<EngineReport>

/** What the watch needs besides the service. */
interface Background {
  /** The cheapest check. */
  readonly atRest: Effect.Effect<Reports>
  /** A check that can confirm a new problem. */
  readonly confirm: Effect.Effect<Reports>
  /** Opens after every check, whoever caused it. */
  readonly news: Latch.Latch
}

export const reportEngineProblems = Effect.fnUntraced(function* (
  health: EngineHealth["Service"],
  { atRest, confirm, news }: Background
) {
  const stateOf = yield* makeStateOf
  const countFindings = makeFindingsMetric()
  const round = Effect.fnUntraced(function* (report: (checked: Checked) => Effect.Effect<boolean>) {
    yield* news.close
    const reports = yield* health.inspect({ maxAge: "any" })
    const state = yield* stateOf(reports)
    const isUnconfirmed = yield* report({ findings: reports.flatMap(byEngine), isHidden: isUnreadIn(reports) })
    yield* countFindings(statusFindings(reports))
    if (isUnconfirmed) return yield* Effect.delay(confirm, confirmMillis(state))
    if (Option.isSome(yield* Effect.timeoutOption(news.await, restMillis(state)))) return reports
    return yield* state.isUnwell ? health.inspect({ maxAge: "now" }) : atRest
  })
  yield* (yield* Status).reportFindings("engines", {
    read: Effect.map(health.inspect(), (reports) => ({
      findings: [...statusFindings(reports), ...reports.flatMap(({ diagnosis }) => diagnosis.muted)],
      unchecked: reports.flatMap(({ reading }) => reading.unchecked)
    })),
    watch: (report) => Effect.forever(round(report))
  })
})

/**
 * A status has no "unknown", so what leaves the verdict of `check` open is a problem here. Stops and placement read the
 * reports, not this.
 */
const statusFindings = (reports: Reports): ReadonlyArray<Finding> =>
  findingsOf(
    reports.map((report) => {
      const findings = report.diagnosis.findings.map((finding): Finding =>
        leavesVerdictOpen(finding, report.reading) ? { ...finding, level: "problem" } : finding
      )
      return { ...report, diagnosis: { ...report.diagnosis, findings } }
    })
  )

const makeStateOf = Effect.gen(function* () {
  const { members } = yield* Membership
  const { all } = yield* OpenEngines
  const heartbeatMillis = Duration.toMillis((yield* CurrentConfig).membership.interval)
  const isObserved = all.every(({ session }) => session().groups !== undefined)
  return (reports: Reports) =>
    Effect.map(members, ({ length }): CheckState => ({
      heartbeatMillis,
      agents: length,
      groups: reports.reduce((sum, { reading }) => sum + reading.groups.length, 0),
      engine: all.length === 0 ? "borrowed" : isObserved ? "observed" : "unobserved",
      isUnwell: findingsOf(reports).some(
        ({ level, problemAfterMillis }) => level !== "note" || problemAfterMillis !== undefined
      )
    }))
})

/** Two engines may give their members the same names, so the engine is part of a problem's identity. */
const byEngine = (report: EngineReport): ReadonlyArray<Finding> =>
  statusFindings([report]).map((finding) =>
    Object.assign({}, finding, { subject: `${report.name} ${finding.subject}` })
  )

/** An engine that cannot be read shows none of its other problems, and has not resolved them. */
const isUnreadIn =
  (reports: Reports) =>
  ({ code, subject = "" }: Finding): boolean =>
    code !== unreadableRule.code &&
    reports.some(
      ({ diagnosis, name }) =>
        subject.startsWith(`${name} `) && diagnosis.findings.some((one) => one.code === unreadableRule.code)
    )

const findingCount = Metric.gauge("engine_findings", {
  description: "Findings about the engine, by code and level: outage, problem or note"
})

/** A series stays at 0 once its findings are over, so that an alert ends at once. */
const makeFindingsMetric = () => {
  const series = new Map<string, Pick<Finding, "code" | "level">>()
  return Effect.fnUntraced(function* (findings: ReadonlyArray<Finding>) {
    for (const { code, level } of findings) series.set(`${code} ${level}`, { code, level })
    for (const labels of series.values()) {
      const same = findings.filter(({ code, level }) => code === labels.code && level === labels.level)
      yield* Metric.update(Metric.withAttributes(findingCount, labels), same.length)
    }
  })
}
