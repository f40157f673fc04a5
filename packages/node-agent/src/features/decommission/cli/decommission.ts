/**
 * `coterie decommission`, `replace` and `recommission`. The agents carry an operation out; a command only orders and
 * watches it.
 */
import { Duration, Effect, Schedule, Schema } from "effect"

import { type Agent, ask as askAgent } from "../../../cli/client/askAgent.ts"
import { afterChange, CliFailure, exitCode, refusedError, usageError } from "../../../cli/exit.ts"
import { nodeId } from "../../../cli/nodeId.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { makeProgressLine } from "../../../cli/print/progressLine.ts"
import { isUnderWay, Replacement } from "../../drain/intents/Operation.ts"
import { DecommissionGroup } from "../api.ts"
import { DecommissionReport, type DecommissionRequest, DecommissionsReport } from "../responses.ts"
import {
  describeBlockers,
  describePlan,
  describeStart,
  describeState,
  followUps,
  progressBar
} from "./describeProgress.ts"

export interface Wanted extends DecommissionRequest {
  readonly cancel: boolean
  readonly detach: boolean
}

/** A check waits for every unreachable member, and for a step that is in progress. */
const checking = Duration.seconds(90)

const ask = <A, E extends { readonly _tag: string; readonly message: string }>(
  question: (routes: Agent<typeof DecommissionGroup>["decommission"]) => Effect.Effect<A, E>
) =>
  askAgent(
    DecommissionGroup,
    (agent) =>
      Effect.mapError(question(agent.decommission), (error) =>
        error._tag === "NotThere" ? refusedError(error.message) : error
      ),
    checking
  )

const goesOn = "\nthe operation goes on: the same command shows it again, and --cancel stops it"

/** Checks, begins or cancels an operation, and watches it to its end. */
export const operate = Effect.fnUntraced(function* (node: string, { cancel, detach, ...payload }: Wanted) {
  if (cancel && payload.dryRun === true) return yield* usageError("--cancel has no --dry-run")
  const params = { id: yield* nodeId(node) }
  const first = yield* ask((routes) => (cancel ? routes.cancel({ params }) : routes.decommission({ params, payload })))
  if (payload.dryRun === true && first.state === "planned") {
    yield* printReport(DecommissionReport, first, () => describePlan(first))
    if (first.blockers.length === 0) return
    return yield* new CliFailure({ code: exitCode.refused, detail: describeBlockers(first).join("\n") })
  }
  for (const warning of first.warnings) yield* note(`warning: ${warning}`)
  const last = detach || payload.dryRun === true ? first : yield* Effect.onInterrupt(watch(first), () => note(goesOn))
  yield* printReport(DecommissionReport, last, () => [describeState(last), ...followUps(last)])
  if (last.state === "cancelled" && !cancel)
    return yield* new CliFailure({ code: exitCode.internal, detail: "the operation was cancelled" })
})

/** Like `operate`, with a replacement. */
export const replace = Effect.fnUntraced(function* (
  old: string,
  given: { readonly [Key in keyof Replacement]: Replacement[Key] | undefined },
  wanted: Wanted
) {
  if (wanted.cancel) return yield* operate(old, wanted)
  if (given.name === undefined) return yield* usageError("--with NEW names the node that takes its place")
  const replacement = yield* Effect.mapError(Schema.decodeUnknownEffect(Replacement)(given), ({ message }) =>
    usageError(`invalid new node: ${message.replaceAll(/\s+/g, " ")}`)
  )
  return yield* operate(old, { ...wanted, replacement })
})

export const listOperations = Effect.fnUntraced(function* (wanted: Wanted) {
  if (Object.values(wanted).includes(true)) return yield* usageError("these flags need a NODE")
  const report = yield* ask((routes) => routes.decommissions())
  yield* printReport(DecommissionsReport, report, () =>
    report.operations.length === 0
      ? ["no node is decommissioned"]
      : report.operations.flatMap((one) =>
          [describeState(one)].concat(
            describeStart(one),
            describeBlockers(one),
            one === report.operations.at(-1) ? followUps(one) : []
          )
        )
  )
})

/** Takes a decommission back. */
export const recommission = Effect.fnUntraced(function* (node: string) {
  const params = { id: yield* nodeId(node) }
  const report = yield* ask((routes) => routes.recommission({ params }))
  yield* printReport(DecommissionReport, report, () => [
    `${params.id} is no longer decommissioned or drained`,
    ...followUps(report)
  ])
})

/** Outlasts a change of the agents' leader, and a restart of the agent that is asked. */
const outage = Schedule.upTo(Schedule.spaced("1 second"), { duration: "1 minute" })

/** Prints each change, start command and blocker once, above a line of progress. */
const watch = Effect.fnUntraced(function* (first: DecommissionReport) {
  const line = makeProgressLine()
  const printed = new Set<string>()
  let lastStart = ""
  const read = ask((routes) => routes.progress({ params: { id: first.member } })).pipe(
    Effect.retry({ while: ({ code }) => code === exitCode.unreachable, schedule: outage }),
    Effect.mapError(({ code, detail }) =>
      afterChange(new CliFailure({ code, detail: `${detail}; the same command shows the operation again` }))
    )
  )
  for (let report = first; ; report = yield* Effect.delay(read, "300 millis")) {
    const start = describeStart({ start: report.start }).join("\n")
    const news = [
      ...report.changes.filter((text) => !printed.has(text)),
      ...(start === "" || start === lastStart
        ? []
        : [lastStart === "" ? describeStart(report).join("\n") : `${outdated}\n${start}`]),
      ...describeBlockers(report).filter((text) => !printed.has(text))
    ]
    lastStart = start || lastStart
    if (news.length > 0) yield* line.end
    for (const text of news) printed.add(text)
    yield* Effect.forEach(news, note, { discard: true })
    if (!isUnderWay(report)) return yield* Effect.as(line.end, report)
    yield* line.show(progressBar(report))
  }
})

const outdated = "the members have changed, so the earlier start command is out of date"
