/** These routes show the replicas of many groups, recover a group, and discard a replica. Any agent serves them by asking the coordinator. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { ExplainReplicasReport, GroupChangeReport, PlacementReport, ReplicasReport } from "./responses.ts"

/** The group exists already, or too few nodes can take a replica. */
export class PlacementRefused extends HttpApiError.Problem<PlacementRefused>()("PlacementRefused", {
  type: "urn:coterie:placement-refused",
  status: 409,
  title: "The group cannot be placed"
}) {}

/** The change to the group is not possible now. */
export class GroupChangeRefused extends HttpApiError.Problem<GroupChangeRefused>()("GroupChangeRefused", {
  type: "urn:coterie:group-change-refused",
  status: 409,
  title: "The group cannot be changed now"
}) {}

const group = Schema.NonEmptyString.check(Schema.isMaxLength(128))

const node = Schema.NonEmptyString.check(Schema.isMaxLength(160)).annotate({
  description: "The id of a node, or the name of a replica"
})

export const changeFields = {
  id: Schema.optional(Schema.String).annotate({
    description:
      "The group's id, as a dry run returns it. The request is refused if the group has another one."
  }),
  dryRun: Schema.optional(Schema.Boolean)
}

export const change = {
  params: { group },
  success: GroupChangeReport,
  error: [GroupChangeRefused, LeaderUnavailable, MutationRefused, NotThere]
} as const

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
    }).annotateMerge(describe("The nodes and names for the replicas of a new group.")),
    HttpApiEndpoint.post("recover", "/v1/groups/:group/recover", {
      ...change,
      payload: Schema.Struct({ from: Schema.optional(node), ...changeFields })
    }).annotateMerge(
      describe(
        "Make one node's replica the group, under a new id; the others keep their data. Without `from`, only name the most recent one."
      )
    ),
    HttpApiEndpoint.post("discard", "/v1/groups/:group/discard", {
      ...change,
      payload: Schema.Struct({ node, ...changeFields })
    }).annotateMerge(describe("Give one node's replica up. A voter is rebuilt before its data is deleted."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Which node holds which replicas." }))
