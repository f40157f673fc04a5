/** Serves the routes that explain where leaders sit. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { Caller } from "../../api/Caller.ts"
import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { listOf } from "../../api/listOf.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { polledGroup, recentPoll } from "../../engines/EngineHealth.ts"
import { leaderOf } from "../../engines/groups/core/polledGroups.ts"
import { Groups } from "../groups/Groups.ts"
import { othersAnswers } from "../groups/reports/peerAnswers.ts"
import { DecisionsApi, LocalityGroup } from "./api.ts"
import { decisionEvents, decisionsOfAll } from "./reports/decisionStream.ts"
import { mergePlans } from "./reports/mergedReports.ts"
import { explainGroupReport, localityPlanReport, ownLocality, rttReport } from "./reports/reports.ts"
import { LocalityPlanReport } from "./responses.ts"

export const serveLocality = Effect.gen(function* () {
  const { report: groups } = yield* Groups
  const { self } = yield* Membership
  yield* serve(LocalityGroup, {
    explainGroup: Effect.fnUntraced(function* ({ query: { group } }) {
      return (yield* explainedBesideLeader(group)) ?? jsonAnswer(yield* explainGroupReport(group))
    }),
    rtt: Effect.fnUntraced(function* () {
      const other = yield* placingAgent
      return other === undefined ? jsonAnswer(yield* rttReport(yield* groups)) : yield* forwardTo(other)
    }),
    plan: Effect.fnUntraced(function* ({ query, request: { url } }) {
      const askOthers = othersAnswers({ schema: LocalityPlanReport, url })
      const other = yield* placingAgent
      if (other === undefined)
        return jsonAnswer(mergePlans(yield* localityPlanReport(listOf(query.if), yield* groups), yield* askOthers))
      const others = yield* askOthers
      const [first] = others.answers
      // Without any plan, the other agent's own answer says why, such as an assumption that cannot be read.
      return first === undefined ? yield* forwardTo(other) : jsonAnswer({ ...mergePlans(first, others), node: self })
    })
  })
  yield* serve(DecisionsApi, {
    decisions: ({ query: { limit = 100 } }) => Effect.map(decisionsOfAll(limit), (report) => jsonAnswer(report)),
    followDecisions: ({ query: { limit = 100 } }) => decisionEvents(limit)
  })
})

/** A request is forwarded at most once, and only between agents with keys. */
const mayForward = Effect.gen(function* () {
  return (yield* Caller).via === undefined && arePeersProven(yield* CurrentConfig)
})

/**
 * The answer of the agent beside the group's leader, which decides and has the figures; undefined if that is this
 * agent, or it fails.
 */
const explainedBesideLeader = Effect.fnUntraced(function* (group: string) {
  if (!(yield* mayForward)) return undefined
  const view = yield* polledGroup(group)
  const agents = (view && leaderOf(view)?.agents) ?? []
  const [agent] = agents
  if (agent === undefined || agents.includes((yield* Membership).self)) return undefined
  const response = yield* forwardTo(agent)
  return response.status === 200 ? response : undefined
})

/** Another agent that places leaders, if this one does not. */
const placingAgent = Effect.gen(function* () {
  if ((yield* ownLocality) !== undefined || !(yield* mayForward)) return undefined
  return (yield* recentPoll).observations.find(({ placesLeaders }) => placesLeaders)?.agent
})
