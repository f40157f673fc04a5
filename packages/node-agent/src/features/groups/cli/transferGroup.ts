/** Commands that transfer the leadership of a group, or unpin it. */
import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { printReport } from "../../../cli/print/output.ts"
import { fieldLines, shortDuration } from "../../../cli/print/table.ts"
import { elsewhere } from "../../../runtime/election/transferLeader.ts"
import { askSteering } from "../../drain/cli/drain.ts"
import { SteeringReport } from "../../drain/responses.ts"
import { GroupPinsApi, GroupTransferApi } from "../api.ts"
import { GroupTransferReport } from "../responses.ts"

/** Most time that a hand-over of a group and the look at its next leader take. */
const handOverTimeout = Duration.seconds(30)

/** The engine's driver waits for the outcome itself. */
export const moveGroup = Effect.fnUntraced(function* ({
  group,
  stay,
  to
}: {
  readonly group: string
  readonly stay: boolean
  readonly to: string
}) {
  const report = yield* ask(
    GroupTransferApi,
    (agent) =>
      agent.leadership.transferGroup({ params: { group }, payload: { to, ...(stay ? { stay } : {}) } }),
    handOverTimeout
  )
  yield* printReport(GroupTransferReport, report, () => describeGroupTransfer(report))
  switch (report.outcome) {
    case "moved":
      return
    case "movedElsewhere":
    case "unchanged":
      return yield* elsewhere(`${report.leader} leads group ${group} instead of ${to}`)
    case "unknown":
      return yield* new CliFailure({
        code: exitCode.underWay,
        detail: `still under way: nobody is seen to lead group ${group} yet; coterie leader ${group} says who does`
      })
  }
})

/** Who leads a group after a hand-over. */
export const describeGroupTransfer = ({
  group,
  leader = "nobody",
  next,
  stays,
  term
}: GroupTransferReport): ReadonlyArray<string> => [
  ...fieldLines({ group, leader, term: term === undefined ? undefined : String(term) }),
  ...(stays === true ? [`${leader} keeps it until the next hand-over by hand`] : []),
  ...(next === undefined
    ? []
    : [`${next.leader} takes over again in ${shortDuration(next.inMs)}; --stay keeps ${leader}`])
]

/** Keeps the leader of a group nowhere. */
export const unpinGroup = Effect.fnUntraced(function* (group: string) {
  const report = yield* askSteering(GroupPinsApi, (agent) => agent.steering.unpinGroup({ params: { group } }))
  yield* printReport(SteeringReport, report, () => [
    `group ${group} is pinned no more; the agents may move its leader again`
  ])
})
