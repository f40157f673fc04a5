/** `coterie leader --transfer`: has leadership handed over, and says how that ended. */
import { Duration, Effect, Schedule } from "effect"

import { ask, orEngine } from "../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { printReport } from "../../cli/print/output.ts"
import { LeaderApi, LeadershipGroup } from "./api.ts"
import { describeLeader, describeTransfer } from "./describeLeadership.ts"
import { LeaderReport, TransferReport } from "./responses.ts"

/** How often `--wait` polls for the leader. */
const pollInterval = Duration.millis(50)

/** Transfers the agents' leadership; with `wait`, returns when the next leader is seen. */
export const moveLeader = Effect.fnUntraced(function* (to: string, wait: boolean, hasEngineFlag: boolean) {
  const request = ask(LeadershipGroup, (agent) => agent.leadership.transferLeader({ payload: { to } }))
  const handOver = yield* hasEngineFlag ? orEngine(request) : request
  if (!wait) return yield* printReport(TransferReport, handOver, () => describeTransfer(handOver))
  const successor = yield* awaitSuccessor(handOver)
  yield* printReport(LeaderReport, successor, () => describeLeader(successor))
  if (successor.leader !== to) return yield* elsewhere(`${successor.leader} leads instead of ${to}`)
})

/**
 * A lagging node briefly reports the old leader in the old term, and then no leader. The node that resigned may lead
 * again in a later term.
 */
const awaitSuccessor = Effect.fnUntraced(function* ({ from, released, term, to }: TransferReport) {
  const timeout = yield* Timeout
  return yield* ask(LeaderApi, (agent) => agent.state.leader({ query: {} })).pipe(
    Effect.repeat({
      schedule: Schedule.spaced(pollInterval),
      until: (now) => now.leader !== undefined && (released || now.leader !== from) && (now.term ?? 0) > term
    }),
    Effect.timeoutOrElse({
      duration: timeout,
      orElse: () =>
        new CliFailure({
          code: exitCode.underWay,
          detail: `still in progress after ${Duration.format(timeout)}: ${from} was asked to transfer leadership to ${to}, and no new leader is known yet; check with coterie leader`
        })
    })
  )
})

/** The failure for a leader other than the one asked for. */
export const elsewhere = (detail: string) => new CliFailure({ code: exitCode.elsewhere, detail })
