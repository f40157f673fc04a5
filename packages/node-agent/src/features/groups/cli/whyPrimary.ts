/** `coterie why group` explains the choice of a shard's primary. */
import { Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { type CliFailure, exitCode } from "../../../cli/exit.ts"
import { printReport } from "../../../cli/print/output.ts"
import { PrimariesApi } from "../api.ts"
import { PrimariesReport } from "../responses.ts"

/** Says why the shard's primary is where it is. Fails with `otherwise` where the agents know no primaries. */
export const whyPrimary = Effect.fnUntraced(function* (group: string, otherwise: CliFailure) {
  const report = yield* ask(PrimariesApi, (agent) => agent.state.primaries({ query: { group } })).pipe(
    // The agent refuses if it places no primaries, or does not know the group.
    Effect.mapError((failure) => (failure.code === exitCode.refused ? otherwise : failure))
  )
  if (report.groups.length === 0) return yield* otherwise
  yield* printReport(PrimariesReport, report, () => report.groups.flatMap(({ sentences }) => sentences))
})
