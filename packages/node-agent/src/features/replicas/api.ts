/** Routes about the replicas of many groups. Any agent serves them, by asking the coordinator. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { LeaderUnavailable, NotThere } from "../../api/problems.ts"
import { ExplainReplicasReport, PlacementReport, ReplicasReport } from "./responses.ts"

/** The group exists already, or too few nodes can take a replica. */
export class PlacementRefused extends HttpApiError.Problem<PlacementRefused>()("PlacementRefused", {
  type: "urn:coterie:placement-refused",
  status: 409,
  title: "The group cannot be placed"
}) {}

const group = Schema.NonEmptyString.check(Schema.isMaxLength(128))

export const ReplicasApi = HttpApiGroup.make("replicas")
  .add(
    HttpApiEndpoint.get("replicas", "/v1/replicas", {
      success: ReplicasReport,
      error: LeaderUnavailable
    }).annotateMerge(describe("The groups by nodes, the moves in progress, and the planned moves.")),
    HttpApiEndpoint.get("why", "/v1/replicas/why", {
      query: { group },
      success: ExplainReplicasReport,
      error: [LeaderUnavailable, NotThere]
    }).annotateMerge(describe("Why a group's replicas are where they are.")),
    HttpApiEndpoint.get("placement", "/v1/replicas/placement", {
      query: { group, replicas: Schema.NumberFromString.check(Schema.isInt()) },
      success: PlacementReport,
      error: [LeaderUnavailable, PlacementRefused]
    }).annotateMerge(describe("The nodes and names for the replicas of a new group."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Which node holds which replicas." }))
