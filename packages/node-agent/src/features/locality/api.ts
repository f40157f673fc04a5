/** Routes about the best place of leaders. */
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { assumptions, describe, GroupId, limit } from "../../api/parameters.ts"
import { AssumptionUnreadable, NotThere } from "../../api/problems.ts"
import { DecisionsReport, ExplainGroupReport, LocalityPlanReport, RttReport, ReportedDecision } from "./responses.ts"

export const LocalityGroup = HttpApiGroup.make("locality")
  .add(
    HttpApiEndpoint.get("explainGroup", "/v1/explain/group", {
      query: { group: GroupId },
      success: ExplainGroupReport,
      error: NotThere
    }).annotateMerge(
      describe(
        "Why a group's leader is where it is: every voter's score, the rule that applied, and what blocks a move."
      )
    ),
    HttpApiEndpoint.get("rtt", "/v1/rtt", { success: RttReport, error: NotThere }).annotateMerge(
      describe("Round trips between all replicas, measured here or reported by other agents.")
    ),
    HttpApiEndpoint.get("plan", "/v1/locality/plan", {
      query: { if: assumptions },
      success: LocalityPlanReport,
      error: [NotThere, AssumptionUnreadable]
    }).annotateMerge(
      describe(
        "A what-if plan: each group that is led here, before and after ?if=n3 down&if=zone b %2B80ms&if=n1-n2 120ms."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Why leaders are where they are, and what-if plans." }))

export const DecisionsApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("decisions", "/v1/decisions", {
    query: { limit },
    success: DecisionsReport
  }).annotateMerge(describe("The latest decisions of all agents about leader placement, newest last.")),
  HttpApiEndpoint.get("followDecisions", "/v1/decisions/stream", {
    query: { limit },
    success: HttpApiSchema.StreamSse({ data: ReportedDecision })
  }).annotateMerge(
    describe("Placement decisions as server-sent events: first the latest decisions, then each new one.")
  )
)
