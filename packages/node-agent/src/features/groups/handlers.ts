/** What this node knows and decided, and the others with it. */
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { Context, Duration, Effect, Schema } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { HttpApiBuilder } from "effect/http-api"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { Caller } from "../../api/Caller.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { GroupsReport, type LeaderReport } from "../../api/responses.ts"
import { AgentApi } from "../../compat/AgentApi.ts"
import type { Health } from "../../Health.ts"
import { statusReport } from "../../runtime/status/handlers.ts"
import { decisionEvents, decisionsOfAll } from "../locality/decisionStream.ts"
import { groupLeaderReport, groupsReport, membersReport, ownLeaderReport } from "./groupReports.ts"
import { mergeGroups, withVerdict } from "./mergedReports.ts"
import { othersAnswers } from "./peerAnswers.ts"
import { situationOf } from "./problems.ts"
import { historyReport, storeReport } from "./storeReport.ts"

const limitDefault = 100

/** The engine is read at most this often for answers, however many ask. */
const groupsMaxAge = Duration.seconds(1)

/** Answers the group `state` of the API. */
export const stateHandlers = HttpApiBuilder.group(AgentApi, "state", (handlers) =>
  Effect.gen(function* () {
    const blocks = yield* Effect.context<AgentBlocks | Health>()
    const { get: groups } = yield* makeSteadyCache(groupsReport, groupsMaxAge)
    const others = othersAnswers(Context.get(blocks, AgentBlocks), {
      schema: GroupsReport,
      url: "/v1/groups"
    })
    const { get: groupsOfAll } = yield* makeSteadyCache(
      Effect.zipWith(
        Effect.zipWith(groups, others, mergeGroups, { concurrent: true }),
        situationOf(Context.get(blocks, AgentBlocks)),
        (report, situation) => withVerdict(report, situation.groups),
        { concurrent: true }
      ),
      groupsMaxAge
    )
    const answer = <E>(report: Effect.Effect<object, E, AgentBlocks | Health>) =>
      Effect.map(Effect.provideContext(report, blocks), (found) => jsonAnswer(found))
    return handlers.handleAll({
      leader: ({ query }) => Effect.provideContext(leader(query.group), blocks),
      status: () => answer(statusReport(groups)),
      store: () => answer(storeReport),
      history: ({ query }) =>
        answer(historyReport({ group: query.group, limit: query.limit ?? limitDefault })),
      members: () => answer(membersReport),
      groups: () => Effect.flatMap(Caller, ({ via }) => answer(via === undefined ? groupsOfAll : groups)),
      decisions: ({ query: { limit = limitDefault } }) => answer(decisionsOfAll(limit)),
      followDecisions: ({ query }) =>
        Effect.provideContext(decisionEvents(query.limit ?? limitDefault), blocks)
    })
  })
)

/** The paths under which load balancers look for the leader, and OPTIONS, which some of them send; HEAD follows GET. */
export const leaderAliases = HttpRouter.use(
  Effect.fnUntraced(function* (router) {
    const blocks = yield* Effect.context<AgentBlocks | Health>()
    const probe = Effect.gen(function* () {
      const { group } = yield* HttpServerRequest.schemaSearchParams(
        Schema.Struct({ group: Schema.optional(Schema.String) })
      )
      return yield* Effect.provideContext(leader(group), blocks)
    })
    yield* router.add("OPTIONS", "/leader", probe)
    for (const path of ["/primary", "/read-write"] as const) {
      yield* router.add("GET", path, probe)
      yield* router.add("OPTIONS", path, probe)
    }
  })
)

const leader = (group: string | undefined) =>
  Effect.map(group === undefined ? ownLeaderReport : groupLeaderReport(group), (report: LeaderReport) =>
    HttpServerResponse.jsonUnsafe(report, {
      status: report.isLeader ? 200 : 503,
      headers: {
        "cache-control": "no-store",
        ...(report.leader === undefined ? {} : { "x-leader-id": report.leader })
      }
    })
  )
