/** `coterie why`: commands that explain. */
import { Effect, Option } from "effect"

import { ask, orCheck, orEngine } from "../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { printReport } from "../../cli/print/output.ts"
import { groupPhrase } from "../../core/groupPhrase.ts"
import { LeaderApi, LeadershipGroup } from "./api.ts"
import { describeExplanation, describeLeader } from "./describeLeadership.ts"
import { ExplainLeaderReport, LeaderReport } from "./responses.ts"

export const whyLeader = Effect.gen(function* () {
  const report = yield* ask(LeadershipGroup, (agent) => agent.leadership.explainLeader())
  yield* printReport(ExplainLeaderReport, report, (paint) => describeExplanation(report, paint))
})

/** `coterie leader`: fails with exit code 3 when there is no leader. */
export const showLeader = Effect.fnUntraced(function* (group: Option.Option<string>, hasEngineFlag: boolean) {
  const query = Option.isSome(group) ? { group: group.value } : {}
  const leader = yield* ask(LeaderApi, (agent) => agent.state.leader({ query })).pipe(
    hasEngineFlag ? orEngine : orCheck
  )
  yield* printReport(LeaderReport, leader, () => describeLeader(leader))
  if (leader.leader === undefined)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail:
        leader.group === undefined
          ? "the agents have no leader; coterie why leader says why"
          : `${groupPhrase(leader.group)} has no leader; coterie status says why`
    })
})
