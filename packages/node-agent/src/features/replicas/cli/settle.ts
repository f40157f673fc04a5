/** Runs `coterie group recover` and `discard`. Each prints the result of a dry run first, and then asks for confirmation. */
import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { confirm } from "../../../cli/confirm.ts"
import type { CliFailure } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { ReplicasApi } from "../api/routes.ts"
import { GroupChangeReport } from "../model/responses.ts"

export interface Consent {
  readonly yes: boolean
  readonly dryRun: boolean
}

type Report = typeof GroupChangeReport.Type

/** The coordinator may read the group and inspect its data first. */
export const changePatience = Duration.seconds(50)

/** Prints what a dry run says, asks, and then sends the change with the id that the operator has seen. */
export const confirmChange = Effect.fnUntraced(function* <R>(
  { dryRun, yes }: Consent,
  send: (how: {
    readonly id?: string | undefined
    readonly dryRun?: boolean
  }) => Effect.Effect<Report, CliFailure, R>,
  outcome: (report: Report, preview: Report) => ReadonlyArray<string>
) {
  const preview = yield* send({ dryRun: true })
  if (dryRun || preview.isDone) return yield* printChange(preview, preview.sentences)
  yield* note(preview.sentences.join("\n"))
  if (!yes) yield* confirm
  const report = yield* send({ id: preview.id })
  yield* printChange(report, outcome(report, preview))
})

/** Without a node, `recover` only names a survivor. */
export const settle = (
  action: "discard" | "recover",
  { dryRun, group, node, yes }: Consent & { readonly group: string; readonly node: string | undefined }
) =>
  confirmChange(
    { yes, dryRun: dryRun || node === undefined },
    (how) =>
      ask(
        ReplicasApi,
        ({ replicas }) =>
          action === "recover" || node === undefined
            ? replicas.recover({ params: { group }, payload: { ...how, from: node } })
            : replicas.discard({ params: { group }, payload: { ...how, node } }),
        changePatience
      ),
    ({ sentences }, preview) => [
      ...sentences.filter((sentence) => !preview.sentences.includes(sentence)),
      `recorded; coterie why replicas ${group} shows the progress`
    ]
  )

export const printChange = (report: Report, lines: ReadonlyArray<string>) =>
  printReport(GroupChangeReport, report, () => lines)
