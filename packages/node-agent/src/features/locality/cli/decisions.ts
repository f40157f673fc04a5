/** `coterie decisions`. */
import { Console, Effect, Stream } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { Json } from "../../../cli/options.ts"
import { jsonLine, note, noteMissing, type Paint, printReport } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { describeAction } from "../../groups/cli/describeAction.ts"
import { DecisionsApi } from "../api.ts"
import { DecisionsReport, ReportedDecision } from "../responses.ts"

/** `coterie decisions`; with `follow` it goes on until it is interrupted or the agent stops. */
export const showDecisions = Effect.fnUntraced(function* (options: {
  readonly limit: number
  readonly follow: boolean
}) {
  if (options.follow) return yield* followDecisions(options.limit)
  const report = yield* ask(DecisionsApi, (agent) => agent.state.decisions({ query: { limit: options.limit } }))
  yield* printReport(DecisionsReport, report, (paint) => describeDecisions(report.decisions, paint))
  yield* noteMissing(report)
  if (report.decisions.length === 0)
    yield* note(
      "no agent has decided about a leader yet; coterie groups says whether they see an engine, and coterie history lists the failovers of a Valkey Cluster"
    )
})

/** One line for each decision, as JSON or for people. */
const followDecisions = Effect.fnUntraced(function* (limit: number) {
  const json = yield* Json
  const decisions = yield* ask(DecisionsApi, (agent) => agent.state.followDecisions({ query: { limit } }))
  yield* decisions.pipe(
    Stream.mapEffect((decision) =>
      json ? jsonLine("decision/v1", ReportedDecision, decision) : Effect.succeed(describeDecision(decision))
    ),
    Stream.runForEach((line) => Console.log(line)),
    Effect.mapError(
      () =>
        new CliFailure({
          code: exitCode.unreachable,
          detail: "the agent ended the stream; is it stopping? Run the command again"
        })
    )
  )
})

const none = "-"

/** One line for each decision, oldest first. */
export const describeDecisions = (decisions: ReadonlyArray<ReportedDecision>, paint: Paint): ReadonlyArray<string> =>
  tableLines(["AT", "AGENT", "GROUP", "LEADER", "ACTION"].map(paint.strong), decisions.map(decisionRow))

export const describeDecision = (decision: ReportedDecision): string => decisionRow(decision).join("  ")

const decisionRow = (decision: ReportedDecision): ReadonlyArray<string> => [
  decision.at,
  decision.node ?? none,
  decision.group,
  decision.leader ?? none,
  describeAction(decision.action)
]
