/** `coterie store`, with the servers of a Valkey Cluster. */
import { Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { noteLines, problemLines } from "../../../cli/print/describeProblems.ts"
import { type Paint, printReport } from "../../../cli/print/output.ts"
import { describeReplicas } from "../../groups/cli/store.ts"
import { ValkeyStoreApi } from "../api.ts"
import { ValkeyStoreReport } from "../responses.ts"
import { describeShards } from "./describeValkey.ts"

/** Prints every replica of every group, and every server of the Valkey Cluster. */
export const showValkeyStore = Effect.gen(function* () {
  const report = yield* ask(ValkeyStoreApi, (agent) => agent.state.store())
  yield* printReport(ValkeyStoreReport, report, (paint) => describeStore(report, paint))
  if (report.groups.length === 0 && report.valkey?.shards.length === 0)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail: "no server of the Valkey Cluster answers"
    })
})

const describeStore = ({ groups, valkey }: ValkeyStoreReport, paint: Paint): ReadonlyArray<string> =>
  valkey === undefined
    ? describeReplicas(groups, paint)
    : [
        ...(groups.length === 0 ? [] : [...describeReplicas(groups, paint), ""]),
        ...(valkey.shards.length === 0 ? [] : describeShards(valkey.shards, paint)),
        ...problemLines(valkey.problems, paint),
        ...noteLines(valkey.notes, paint)
      ]
