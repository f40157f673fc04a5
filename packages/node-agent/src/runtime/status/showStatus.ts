import { Effect, Option } from "effect"

import { ask, orCheck } from "../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { noteLines, problemLines, uncheckedLines } from "../../cli/print/describeProblems.ts"
import { type Paint, printReport } from "../../cli/print/output.ts"
import { fieldLines } from "../../cli/print/table.ts"
import { shortDuration } from "../../core/shortDuration.ts"
import { describeQuorum, leaderName } from "../election/describeLeadership.ts"
import { isTaken, statusApi, statusSchema } from "./api.ts"
import { causesFirst } from "./core/causes.ts"
import type { StatusReport } from "./responses.ts"
import { featureLines, type StatusField } from "./StatusField.ts"

/** `coterie status`: fails with exit code 4 when `failOn` is given and the agent is not well. */
export const showStatus = Effect.fnUntraced(function* (
  fields: ReadonlyArray<StatusField>,
  failOn: Option.Option<"degraded">,
  isVerbose: boolean
) {
  const schema = statusSchema(fields)
  const status = yield* ask(statusApi(schema), (agent) => agent.state.status()).pipe(orCheck)
  yield* printReport(schema, status, (paint) => describeStatus(fields, status, paint, isVerbose))
  if (Option.isSome(failOn) && status.status !== "ok")
    return yield* new CliFailure({ code: exitCode.degraded, detail: `the agent is ${status.status}` })
})

/** The agent at a glance, and below it what is wrong. */
export const describeStatus = (
  fields: ReadonlyArray<StatusField>,
  report: StatusReport,
  paint: Paint,
  isVerbose = false
): ReadonlyArray<string> => {
  const { election, membership } = report
  const counts = (["alive", "suspect", "dead", "left"] as const)
    .filter((state) => state === "alive" || membership[state] > 0)
    .map((state) => `${membership[state]} ${state}`)
  const findings = isTaken(fields, "findings") ? [] : report.findings
  const { consequences, shown } = causesFirst(report.problems, findings)
  return [
    ...fieldLines({
      status: report.status === "ok" ? paint.good("ok") : paint.bad(report.status),
      node: `${report.node} of cluster ${report.cluster}`,
      agent: `${report.version}, up ${shortDuration(report.uptimeMs)}`,
      members: counts.join(", "),
      leader:
        election &&
        `${leaderName(election.leader, election.isLeader)}, term ${election.term}, quorum ${describeQuorum(election.quorum)}`,
      ...Object.fromEntries(featureLines(fields, report).map(({ label, text }) => [label, text]))
    }),
    ...problemLines(isVerbose ? [...shown, ...consequences] : shown, paint, findings),
    ...noteLines(report.notes, paint, findings),
    ...uncheckedLines(isTaken(fields, "unchecked") ? [] : report.unchecked, paint, isVerbose)
  ]
}
