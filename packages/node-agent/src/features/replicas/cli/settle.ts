/** `coterie group recover` and `discard`. Each first prints what a dry run says, and then asks. */
import { createInterface } from "node:readline/promises"

import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { refusedError, usageError } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { ReplicasApi } from "../api.ts"
import { GroupChangeReport } from "../responses.ts"

interface Wanted {
  readonly group: string
  readonly node: string
  readonly yes: boolean
  readonly dryRun: boolean
}

/** The coordinator reads the group and inspects its data first. */
const patience = Duration.seconds(50)

export const settle = Effect.fnUntraced(function* (action: "discard" | "recover", wanted: Wanted) {
  const { group, node } = wanted
  const send = (common: { readonly id?: string | undefined; readonly dryRun?: boolean }) =>
    ask(
      ReplicasApi,
      ({ replicas }) =>
        action === "recover"
          ? replicas.recover({ params: { group }, payload: { ...common, from: node } })
          : replicas.discard({ params: { group }, payload: { ...common, node } }),
      patience
    )
  const preview = yield* send({ dryRun: true })
  if (wanted.dryRun || preview.isDone) return yield* print(preview, preview.sentences)
  yield* note(preview.sentences.join("\n"))
  if (!wanted.yes) yield* confirm
  const report = yield* send({ id: preview.id })
  yield* print(report, [`recorded; coterie why replicas ${group} shows the progress`])
})

const confirm = Effect.gen(function* () {
  if (!process.stdin.isTTY)
    return yield* usageError("nothing was changed; add --yes to go ahead without a terminal")
  const response = yield* Effect.acquireUseRelease(
    Effect.sync(() => createInterface({ input: process.stdin, output: process.stderr })),
    // Ctrl-C and Ctrl-D reject.
    (terminal) =>
      Effect.promise((signal) => terminal.question("Go ahead? [y/N] ", { signal }).catch(() => "")),
    (terminal) => Effect.sync(() => terminal.close())
  )
  if (!/^y(es)?$/i.test(response.trim())) return yield* refusedError("nothing was changed")
})

const print = (report: typeof GroupChangeReport.Type, lines: ReadonlyArray<string>) =>
  printReport(GroupChangeReport, report, () => lines)
