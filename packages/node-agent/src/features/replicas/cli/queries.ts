/** Runs the commands that only read: `coterie replicas`, `rebalance` and `why replicas`. */
import { Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { ReplicasApi } from "../api/routes.ts"
import { ExplainReplicasReport, ReplicasReport } from "../model/responses.ts"
import { describeMoves, describeReplicas } from "./describeReplicas.ts"

const overview = ask(ReplicasApi, (agent) => agent.replicas.replicas())

/** `coterie replicas` */
export const showReplicas = Effect.flatMap(overview, (report) =>
  printReport(ReplicasReport, report, (paint) => describeReplicas(report, paint))
)

/** `coterie rebalance` */
export const showMoves = Effect.gen(function* () {
  const report = yield* overview
  yield* printReport(ReplicasReport, report, (paint) => describeMoves(report, paint))
  if (report.mode === "advise" && report.planned.length + report.drops.length > 0)
    yield* note("with replicas.mode: act, the agents make these changes")
})

/** `coterie why replicas` */
export const whyReplicas = Effect.fnUntraced(function* (group: string) {
  const report = yield* ask(ReplicasApi, (agent) => agent.replicas.why({ query: { group } }))
  yield* printReport(ExplainReplicasReport, report, () => report.sentences)
})
