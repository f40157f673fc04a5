/** Why leaders sit where they do, and what if. */
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { Context, Duration, Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { Caller } from "../../api/Caller.ts"
import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { listOf } from "../../api/listOf.ts"
import { AgentApi } from "../../compat/AgentApi.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { groupsReport } from "../groups/groupReports.ts"
import { mergePlans } from "../groups/mergedReports.ts"
import { othersAnswers } from "../groups/peerAnswers.ts"
import { explainGroupReport, localityPlanReport, rttReport } from "./reports.ts"
import { LocalityPlanReport } from "./responses.ts"

/** The engine is read at most this often for answers, however many ask. */
const groupsMaxAge = Duration.seconds(1)

/** Answers the group `locality` of the API. */
export const localityHandlers = HttpApiBuilder.group(AgentApi, "locality", (handlers) =>
  Effect.gen(function* () {
    const blocks = yield* Effect.context<AgentBlocks>()
    const { get: groups } = yield* makeSteadyCache(groupsReport, groupsMaxAge)
    const agent = Context.get(blocks, AgentBlocks)
    const answer = <E>(report: Effect.Effect<object, E, AgentBlocks>) =>
      Effect.map(Effect.provideContext(report, blocks), (found) => jsonAnswer(found))
    return handlers.handleAll({
      explainGroup: Effect.fnUntraced(function* ({ query: { group } }) {
        const told = yield* explainedBesideLeader(agent, group)
        return told ?? (yield* answer(explainGroupReport(group)))
      }),
      rtt: Effect.fnUntraced(function* () {
        const watching = yield* watchingInstead(agent)
        return yield* watching === undefined
          ? answer(Effect.flatMap(groups, rttReport))
          : forwardTo(agent, watching)
      }),
      plan: Effect.fnUntraced(function* ({ query, request: { url } }) {
        const question = { schema: LocalityPlanReport, url }
        const watching = yield* watchingInstead(agent)
        if (watching !== undefined) {
          const others = yield* othersAnswers(agent, question)
          const [first] = others.answers
          // Without one, why they cannot plan, such as an assumption that cannot be read.
          return first === undefined
            ? yield* forwardTo(agent, watching)
            : jsonAnswer({ ...mergePlans(first, others), node: agent.config.node.id })
        }
        return yield* answer(
          Effect.gen(function* () {
            const own = yield* localityPlanReport(listOf(query.if), yield* groups)
            return mergePlans(own, yield* othersAnswers(agent, question))
          })
        )
      })
    })
  })
)

/** What the agent beside the group's leader says, which decides and has the numbers; undefined where that is this one, or it does not tell. */
const explainedBesideLeader = Effect.fnUntraced(function* (blocks: AgentBlocks["Service"], group: string) {
  const { via } = yield* Caller
  if (via !== undefined || !arePeersProven(blocks.config) || blocks.store === undefined) return undefined
  const view = (yield* blocks.store.situation).groups.find((known) => known.group === group)
  const agents = view?.replicas.find(({ role }) => role === "leader")?.agents ?? []
  const [agent] = agents
  if (agent === undefined || agents.includes(blocks.config.node.id)) return undefined
  const response = yield* forwardTo(blocks, agent)
  return response.status === 200 ? response : undefined
})

/** Another agent that watches where leaders sit, when this one does not. */
const watchingInstead = Effect.fnUntraced(function* ({ config, locality, store }: AgentBlocks["Service"]) {
  const { via } = yield* Caller
  if (locality !== undefined || via !== undefined || !arePeersProven(config) || store === undefined)
    return undefined
  return (yield* store.situation).sights.find(({ placesLeaders }) => placesLeaders)?.agent
})
