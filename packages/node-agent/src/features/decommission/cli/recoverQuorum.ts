/** `coterie recover-quorum`. It first prints what a dry run says, and then asks. */
import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { confirm } from "../../../cli/confirm.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { QuorumGroup } from "../api.ts"
import { QuorumRecoveryReport, type QuorumRecoveryRequest } from "../responses.ts"

/** The agent waits for the survivors' election. */
const requestTimeout = Duration.seconds(60)

const send = (payload: typeof QuorumRecoveryRequest.Type) =>
  ask(QuorumGroup, ({ quorum }) => quorum.recover({ payload }), requestTimeout)

const print = (report: typeof QuorumRecoveryReport.Type) =>
  printReport(QuorumRecoveryReport, report, () => report.sentences)

export const recoverQuorum = Effect.fnUntraced(function* (wanted: { readonly yes: boolean; readonly dryRun: boolean }) {
  const preview = yield* send({ dryRun: true })
  if (wanted.dryRun || preview.state === "unchanged") return yield* print(preview)
  yield* note(preview.sentences.join("\n"))
  if (!wanted.yes) yield* confirm
  const report = yield* send({ lost: preview.lost })
  if (report.leader !== undefined) return yield* print(report)
  return yield* new CliFailure({
    code: exitCode.underWay,
    detail: "the surviving agents are the only voters now, but have no leader yet; coterie why leader says why"
  })
})
