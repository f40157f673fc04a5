/** What a restart says before its first step, and `coterie restart --dry-run`. */
import { Finding } from "@coterie/election"
import { fewOf, plural, shellLine } from "@coterie/election/rules"
import { Effect, Result, Schema } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { problemLines } from "../../../cli/print/describeProblems.ts"
import { note, plain, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { sentenceOf } from "../../../core/sentencesOf.ts"
import { diagnose } from "../../../engines/core/diagnose.ts"
import { titleOf } from "../../../engines/core/leadership.ts"
import { findingsOf } from "../../../engines/core/okToStop.ts"
import { isWaived, unwaived } from "../../../engines/core/waivers.ts"
import { failureLines, quotes } from "../core/failureLines.ts"
import { atBest } from "../core/foresee.ts"
import { nextStep } from "../core/nextStep.ts"
import { planTurns } from "../core/planTurns.ts"
import { withTenants } from "../core/withTenants.ts"
import { whyNotRunnable } from "./runProgram.ts"
import type { Run } from "./takeSteps.ts"

const Lines = Schema.Array(Schema.String)

const RestartPlan = Schema.Struct({
  schema: Schema.Literal("restart-plan/v1"),
  /** What an earlier run has done. */
  done: Lines,
  /** The cluster's problems, apart from those that `--ignore` waives. */
  problems: Schema.Array(Finding),
  /**
   * One for each node. Those with the same `turn` stop together, and with them all of `stops`. `reasons` say why they
   * may not.
   */
  steps: Schema.Array(
    Schema.Struct({
      node: Schema.String,
      turn: Schema.Natural,
      stops: Lines,
      command: Lines,
      leadCount: Schema.Natural,
      reasons: Lines,
      notes: Lines
    })
  )
})

const refused = <R>({ request, view }: Run<R>, reasons: ReadonlySet<string>) => {
  const findings = findingsOf(view.reading)
  const lines = [...reasons, ...unwaived(findings, request.ignored)].flatMap((one) => failureLines(one, findings))
  return new CliFailure({ code: exitCode.refused, detail: lines.map(printable).join("\n") })
}

const problemsOf = <R>({ request, view }: Run<R>): ReadonlyArray<Finding> =>
  diagnose(view.reading).findings.filter((finding) => finding.level !== "note" && !isWaived(finding, request.ignored))

/** Leaves out those that are printed as the cause of one of these reasons. */
const showProblems = <R>(run: Run<R>, reasons: ReadonlyArray<string>) => {
  const problems = problemsOf(run).filter((finding) => !reasons.some((reason) => quotes(reason, finding)))
  return Effect.forEach(problemLines(problems.map(sentenceOf), plain, problems), note)
}

/** A turn hands over before it runs its command. */
const missingPrograms = <R>({ commands, request, restartByHost }: Run<R>): ReadonlyArray<string> =>
  restartByHost === undefined ? request.left.flatMap((node) => whyNotRunnable(commands.get(node) ?? []) ?? []) : []

/**
 * Leaders restart last, so a missing right would otherwise show only after all others have restarted. It does not
 * repeat the causes of `blockers`.
 */
const checkHandOvers = Effect.fnUntraced(function* <R>(
  { request, access, view }: Run<R>,
  blockers: ReadonlyArray<string>
) {
  const moves = planTurns({ ...request, acceptsUnchecked: true }, atBest(view)).flatMap((turn) => turn.moves)
  const firstMoves = Map.groupBy(moves, ({ group }) => titleOf(group))
  const results = yield* Effect.forEach(
    view.reading.groups,
    (group) => {
      const to = firstMoves.get(titleOf(group))?.[0]?.to
      return Effect.result(
        to === undefined || group.leader === undefined
          ? Effect.succeed([])
          : access.checkHandOver({
              reading: view.reading,
              group,
              to,
              acceptsUnchecked: request.acceptsUnchecked,
              ignored: request.ignored
            })
      )
    },
    { concurrency: 8 }
  )
  for (const text of new Set(results.filter(Result.isSuccess).flatMap(({ success }) => success)))
    yield* note(printable(text))
  const named = view.reading.findings.filter((finding) => blockers.some((reason) => quotes(reason, finding)))
  return results
    .filter(Result.isFailure)
    .filter(({ failure }) => !named.some((finding) => quotes(failure.detail, finding)))
    .map(({ failure }) => ({
      detail: failure.detail,
      isLasting: failure._tag === "CliFailure" ? failure.code === exitCode.refused : failure.kind === "refused"
    }))
})

/**
 * Fails with all blockers that waiting cannot fix. It names the cluster's problems, what clients will notice, and what
 * was not checked.
 */
export const checkPlan = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const step = nextStep(run.request, run.view)
  const blockers = step._tag === "Refuse" ? step.reasons : []
  const rights = (yield* checkHandOvers(run, blockers)).filter(({ isLasting }) => isLasting).map(({ detail }) => detail)
  const reasons = new Set([...blockers, ...rights, ...missingPrograms(run)])
  yield* showProblems(run, [...reasons])
  if (reasons.size > 0) return yield* refused(run, reasons)
  for (const text of new Set(planTurns(run.request, run.view).flatMap(({ notes }) => notes)))
    yield* note(printable(`note: ${text}`))
  for (const { isLimit, needs, what } of run.view.reading.unchecked)
    if (isLimit !== true) yield* note(printable(`not checked: ${what}; that needs ${needs}`))
})

/** Prints the order as it is now, and fails if something would hold the restart up. */
export const showPlan = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const { commands, request, view } = run
  const plan = planTurns(request, view)
  const steps = plan.flatMap(({ members, nodes, notes, reasons }, index) =>
    nodes.map((node) => ({
      node,
      turn: index + 1,
      stops: members,
      command: commands.get(node) ?? [],
      leadCount: view.nodes.find(({ name }) => name === node)?.leadCount ?? 0,
      reasons,
      notes
    }))
  )
  const { done } = request
  const blockers = plan.flatMap(({ reasons }) => reasons)
  const findings = findingsOf(view.reading)
  yield* showProblems(run, blockers)
  yield* printReport(RestartPlan, { schema: "restart-plan/v1", done, problems: problemsOf(run), steps }, () =>
    [
      ...(done.length === 0 ? [] : [`an earlier run has restarted ${fewOf(withTenants(view, done))}`]),
      ...plan.flatMap(({ members, moves, nodes, notes, reasons }, index) => {
        const lines =
          run.restartByHost === undefined
            ? new Set(nodes.map((node) => shellLine(commands.get(node) ?? [])))
            : [`restart ${fewOf(nodes)} with the current profile`]
        const first = moves.length === 0 ? "" : `, after ${plural(moves.length, "handover")}`
        return [`${index + 1}. ${fewOf(withTenants(view, members))}${first}: ${[...lines].join("; ")}`].concat(
          reasons.flatMap((reason) => {
            const turn = plan.findIndex((other) => other.reasons.includes(reason))
            const cause = turn < index ? `see turn ${turn + 1}` : reason
            return failureLines(`not ok to stop now: ${cause}`, findings).map((line) => `   ${line}`)
          }),
          notes.map((text) => `   note: ${text}`)
        )
      })
    ].map(printable)
  )
  const failures = yield* checkHandOvers(run, blockers)
  const held = steps.filter(({ reasons }) => reasons.length > 0).map(({ node }) => node)
  const step = nextStep(request, view)
  const others = "reasons" in step ? step.reasons : []
  const reasons = new Set([
    ...(held.length > 0 ? [`${fewOf(withTenants(view, held))} may not stop now`] : others),
    ...failures.map(({ detail }) => detail),
    ...missingPrograms(run)
  ])
  if (reasons.size > 0) return yield* refused(run, reasons)
})
