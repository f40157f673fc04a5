/** `coterie leader --transfer`: has leadership handed over, and says how that ended. */
import { Duration, Effect, Option, Schedule } from "effect"

import { GroupTransferReport, LeaderReport, TransferReport } from "../../api/responses.ts"
import { ask } from "../../cli/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { printReport } from "../../cli/output.ts"
import { StateGroup } from "../../features/groups/api.ts"
import { LeadershipGroup } from "./api.ts"
import { describeGroupTransfer, describeLeader, describeTransfer } from "./describeLeadership.ts"

/** How often `--wait` looks who leads. */
const lookInterval = Duration.millis(50)

/** Most time that a hand-over of a group and the look at its next leader take. */
const handOverTimeout = Duration.seconds(30)

/** What was asked for on the command line. */
export interface Move {
  readonly group: Option.Option<string>
  readonly to: string
  readonly wait: boolean
  /** Of a group: the agents keep it there. */
  readonly stay: boolean
}

/** Moves the agents' leadership, or that of a group of the engine. */
export const moveLeadership = ({ group, stay, to, wait }: Move) =>
  Option.isSome(group) ? moveGroup({ group: group.value, to, stay }) : moveLeader(to, wait)

const moveLeader = Effect.fnUntraced(function* (to: string, wait: boolean) {
  const handOver = yield* ask(LeadershipGroup, (agent) =>
    agent.leadership.transferLeader({ payload: { to } })
  )
  if (!wait) return yield* printReport(TransferReport, handOver, () => describeTransfer(handOver))
  const successor = yield* awaitSuccessor(handOver)
  yield* printReport(LeaderReport, successor, () => describeLeader(successor))
  if (successor.leader !== to) return yield* elsewhere(`${successor.leader} leads instead of ${to}`)
})

/** A node that lags names the old leader in the old term for a moment, and nobody in between. Who let go may have to lead again, in a later term. */
const awaitSuccessor = Effect.fnUntraced(function* ({ from, released, term, to }: TransferReport) {
  const timeout = yield* Timeout
  return yield* ask(StateGroup, (agent) => agent.state.leader({ query: {} })).pipe(
    Effect.repeat({
      schedule: Schedule.spaced(lookInterval),
      until: (now) => now.leader !== undefined && (released || now.leader !== from) && (now.term ?? 0) > term
    }),
    Effect.timeoutOrElse({
      duration: timeout,
      orElse: () =>
        new CliFailure({
          code: exitCode.underWay,
          detail: `still under way after ${Duration.format(timeout)}: ${from} was asked to hand over to ${to}, and nobody else is seen to lead yet; coterie leader says who does`
        })
    })
  )
})

/** The engine's driver waits for the outcome itself. */
const moveGroup = Effect.fnUntraced(function* ({
  group,
  stay,
  to
}: Pick<Move, "stay" | "to"> & { readonly group: string }) {
  const report = yield* ask(
    LeadershipGroup,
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

const elsewhere = (detail: string) => new CliFailure({ code: exitCode.elsewhere, detail })
