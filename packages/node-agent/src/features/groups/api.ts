/** Routes that tell how things are. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe, GroupId, limit } from "../../api/parameters.ts"
import { EngineUnavailable, NotThere } from "../../api/problems.ts"
import {
  DecisionsReport,
  GroupsReport,
  LeaderReport,
  MembersReport,
  StatusReport,
  ToldDecision
} from "../../api/responses.ts"
import { HistoryReport, StoreReport } from "./responses.ts"

/** What this node knows and decided. */
export const StateGroup = HttpApiGroup.make("state")
  .add(
    HttpApiEndpoint.get("leader", "/leader", {
      query: { group: Schema.optionalKey(GroupId) },
      success: [LeaderReport, LeaderReport.pipe(HttpApiSchema.status(503))],
      error: [NotThere, EngineUnavailable]
    }).annotateMerge(
      describe(
        "200 while this node leads: the agents, or with ?group= that group of the engine, whose local node is asked; else 503."
      )
    ),
    HttpApiEndpoint.get("status", "/v1/status", { success: StatusReport }).annotateMerge(
      describe("The agent at a glance.")
    ),
    HttpApiEndpoint.get("store", "/v1/store", { success: StoreReport, error: NotThere }).annotateMerge(
      describe("Every replica of the engine's groups as all agents together see it; the same at every node.")
    ),
    HttpApiEndpoint.get("history", "/v1/history", {
      query: { group: Schema.optionalKey(GroupId), limit },
      success: HistoryReport
    }).annotateMerge(
      describe(
        "Who led the engine's groups and the agents before, and why that changed, as all agents know it."
      )
    ),
    HttpApiEndpoint.get("members", "/v1/members", { success: MembersReport }).annotateMerge(
      describe("Every member as this node sees it.")
    ),
    HttpApiEndpoint.get("groups", "/v1/groups", { success: GroupsReport }).annotateMerge(
      describe(
        "Every group of the engine, as the agent beside its leader tells of it; the same at every node where agents have keys."
      )
    ),
    HttpApiEndpoint.get("decisions", "/v1/decisions", {
      query: { limit },
      success: DecisionsReport
    }).annotateMerge(describe("The latest decisions of all agents about where leaders sit, newest last.")),
    HttpApiEndpoint.get("followDecisions", "/v1/decisions/stream", {
      query: { limit },
      success: HttpApiSchema.StreamSse({ data: ToldDecision })
    }).annotateMerge(describe("The same as server-sent events: first the latest, then each as it is made."))
  )
  .annotateMerge(OpenApi.annotations({ description: "What this node knows and decided." }))
