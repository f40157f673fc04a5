/** The routes that `coterie restart` uses. None of them runs a command. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { LeaderUnavailable, MutationRefused } from "../../api/problems.ts"
import { Claim, HandOverReport, HandOverRequest, Renewal, RestartNodesReport, RestartReport } from "./responses.ts"

/** It is not this caller's turn; nothing was changed. */
export class RestartRefused extends HttpApiError.Problem<RestartRefused>()("RestartRefused", {
  type: "urn:coterie:restart-refused",
  status: 409,
  title: "Another operation is under way"
}) {}

const path = "/v1/restart"
const answer = {
  success: RestartReport,
  error: [LeaderUnavailable, MutationRefused, RestartRefused]
} as const

export const RestartApi = HttpApiGroup.make("restart")
  .add(
    HttpApiEndpoint.get("nodes", `${path}/nodes`, {
      query: {
        reading: Schema.optionalKey(Schema.Literals(["fresh", "thorough"])),
        of: Schema.optionalKey(Schema.String)
      },
      success: RestartNodesReport
    }).annotateMerge(
      describe(
        "The engine's members: which process each is, what it leads, and whether it has caught up. `reading` adds the whole reading; `thorough` reads data and certificates too. On a platform, `of` lists replicas or nodes, with commas, and only their groups are read."
      )
    ),
    HttpApiEndpoint.post("handOver", `${path}/hand-over`, {
      payload: HandOverRequest,
      success: HandOverReport
    }).annotateMerge(describe("Hand over a group that the route for transfers does not know.")),
    HttpApiEndpoint.get("show", path, answer).annotateMerge(
      describe("The rolling restart that is under way or has stopped halfway.")
    ),
    HttpApiEndpoint.post("claim", path, { ...answer, payload: Claim }).annotateMerge(
      describe("Take the turn to restart nodes. An unfinished restart of the same nodes goes on.")
    ),
    HttpApiEndpoint.put("renew", path, { ...answer, payload: Renewal }).annotateMerge(
      describe("Store the progress, and keep the turn for another 20 s or give it up.")
    ),
    HttpApiEndpoint.delete("cancel", path, answer).annotateMerge(describe("Forget a restart that has stopped."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Rolling restarts." }))
