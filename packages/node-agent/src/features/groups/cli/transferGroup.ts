/** These commands transfer the leadership of a group, or unpin it. */
import { Duration, Effect } from "effect"

import { ask, orEngine } from "../../../cli/client/askAgent.ts"
import { despiteSignals } from "../../../cli/despiteSignals.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { printReport } from "../../../cli/print/output.ts"
import { fieldLines } from "../../../cli/print/table.ts"
import { groupPhrase } from "../../../core/groupPhrase.ts"
import { shortDuration } from "../../../core/shortDuration.ts"
import { elsewhere } from "../../../runtime/election/transferLeader.ts"
import { askOverrides } from "../../drain/cli/drain.ts"
import { OverridesReport } from "../../drain/responses.ts"
import { GroupPinsApi, GroupTransferApi } from "../api.ts"
import { GroupTransferReport } from "../responses.ts"

/** Longer than the agents wait for each other, so that their report arrives. */
const transferTimeout = Duration.seconds(60)

/** The engine's driver waits for the outcome itself. */
export const moveGroup = Effect.fnUntraced(function* ({
  acceptsUnchecked,
  group,
  stay,
  to
}: {
  readonly acceptsUnchecked: boolean
  readonly group: string
  readonly stay: boolean
  readonly to: string
}) {
  const transfer = ask(
    GroupTransferApi,
    (agent) =>
      agent.leadership.transferGroup({
        params: { group },
        payload: { to, ...(stay ? { stay } : {}), ...(acceptsUnchecked && { acceptUnchecked: true }) }
      }),
    transferTimeout
  )
  // Only agents keep a pin.
  const report = yield* despiteSignals(groupPhrase(group), stay ? transfer : orEngine(transfer), outcomeOf)
  yield* reportTransfer(report)
})

const outcomeOf = ({ group, leader, note }: GroupTransferReport): string =>
  [leader === undefined ? [] : `${leader} now leads ${groupPhrase(group)}`, note ?? []].flat().join("; ") ||
  `${groupPhrase(group)} has no known leader yet`

/** Prints the outcome, and fails unless the wanted node leads. */
export const reportTransfer = Effect.fnUntraced(function* (report: GroupTransferReport) {
  const { group, to } = report
  yield* printReport(GroupTransferReport, report, () => describeGroupTransfer(report))
  switch (report.outcome) {
    case "moved":
      return
    case "movedElsewhere":
    case "unchanged":
      return yield* elsewhere(`${report.leader} leads ${groupPhrase(group)} instead of ${to}`)
    case "unknown":
      return yield* new CliFailure({
        code: exitCode.underWay,
        detail:
          report.note ??
          `still in progress: ${groupPhrase(group)} has no known leader yet; check with coterie leader ${group}`
      })
  }
})

/** Who leads a group after a transfer. */
export const describeGroupTransfer = ({
  group,
  leader = "unknown",
  next,
  note,
  outcome,
  stays,
  term,
  unpinned
}: GroupTransferReport): ReadonlyArray<string> => [
  ...fieldLines({ group, leader, term: term === undefined ? undefined : String(term) }),
  ...(unpinned === undefined ? [] : [`the pin to ${unpinned} is removed`]),
  ...(stays === true ? [`${leader} stays the leader until the next manual transfer`] : []),
  ...(next === undefined
    ? []
    : [`${next.leader} takes over again in ${shortDuration(next.inMs)}; --stay keeps ${leader}`]),
  ...(note === undefined || outcome === "unknown" ? [] : [note])
]

export const unpinGroup = Effect.fnUntraced(function* (group: string) {
  const report = yield* askOverrides(GroupPinsApi, (agent) => agent.steering.unpinGroup({ params: { group } }))
  yield* printReport(OverridesReport, report, () => [
    `unpinned ${groupPhrase(group, "the engine")}; its leader may move again`
  ])
})
