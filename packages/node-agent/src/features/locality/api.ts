/** Routes about the best place of leaders. */
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { assumptions, describe, GroupId, limit } from "../../api/parameters.ts"
import { AssumptionUnreadable, NotThere } from "../../api/problems.ts"
import {
  DecisionsReport,
  ExplainGroupReport,
  LocalityPlanReport,
  RttReport,
  ToldDecision
} from "./responses.ts"

/** Why leaders sit where they do, and what if. */
export const LocalityGroup = HttpApiGroup.make("locality")
  .add(
    HttpApiEndpoint.get("explainGroup", "/v1/explain/group", {
      query: { group: GroupId },
      success: ExplainGroupReport,
      error: NotThere
    }).annotateMerge(
      describe(
        "Why a group of the engine is led from where it is: every voter's score, the rule that fired, what blocks."
      )
    ),
    HttpApiEndpoint.get("rtt", "/v1/rtt", { success: RttReport, error: NotThere }).annotateMerge(
      describe("Round trips between all places of replicas, measured here or told by the other agents.")
    ),
    HttpApiEndpoint.get("plan", "/v1/locality/plan", {
      query: { if: assumptions },
      success: LocalityPlanReport,
      error: [NotThere, AssumptionUnreadable]
    }).annotateMerge(
      describe(
        "What would be if: each group that is led here, before and after ?if=n3 down&if=zone b %2B80ms&if=n1-n2 120ms."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Why leaders sit where they do, and what if." }))

/** The decisions about where leaders sit. */
export const DecisionsApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("decisions", "/v1/decisions", {
    query: { limit },
    success: DecisionsReport
  }).annotateMerge(describe("The latest decisions of all agents about where leaders sit, newest last.")),
  HttpApiEndpoint.get("followDecisions", "/v1/decisions/stream", {
    query: { limit },
    success: HttpApiSchema.StreamSse({ data: ToldDecision })
  }).annotateMerge(describe("The same as server-sent events: first the latest, then each as it is made."))
)
