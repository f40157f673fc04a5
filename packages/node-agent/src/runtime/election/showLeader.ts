/** `coterie why`: commands that explain. */
import { Effect } from "effect"

import { ExplainLeaderReport } from "../../api/responses.ts"
import { ask } from "../../cli/askAgent.ts"
import { printReport } from "../../cli/output.ts"
import { LeadershipGroup } from "./api.ts"
import { describeExplanation } from "./describeLeadership.ts"

/** `coterie why leader`. */
export const whyLeader = Effect.gen(function* () {
  const report = yield* ask(LeadershipGroup, (agent) => agent.leadership.explainLeader())
  yield* printReport(ExplainLeaderReport, report, (paint) => describeExplanation(report, paint))
})
