import { Effect } from "effect"

import { ask } from "../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { noteLines } from "../../cli/print/describeProblems.ts"
import { printReport } from "../../cli/print/output.ts"
import { printable } from "../../cli/print/table.ts"
import { ReloadGroup, ReloadReport } from "./api.ts"
import { describeChange } from "./describeChange.ts"

/** `coterie reload`: ends with exit code 9 for a wrong file, and with 5 if a change needs a restart. */
export const askToReload = Effect.gen(function* () {
  const report = yield* ask(ReloadGroup, (agent) =>
    Effect.catchTag(agent.reload.reload(), "ReloadRefused", ({ message: detail, reason }) =>
      Effect.fail(new CliFailure({ code: reason === "invalid" ? exitCode.config : exitCode.refused, detail }))
    )
  )
  const { changes, node, notes } = report
  yield* printReport(ReloadReport, report, (paint) => [
    `${printable(node)} reloaded its configuration${changes.length === 0 ? "; nothing has changed" : ""}`,
    ...changes.map((change) => `  ${printable(describeChange(change))}`),
    ...noteLines(notes, paint)
  ])
})
