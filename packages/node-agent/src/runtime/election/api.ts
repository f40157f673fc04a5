/** Routes that explain and hand over leadership. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe, GroupId } from "../../api/parameters.ts"
import {
  EngineUnavailable,
  LeaderUnavailable,
  MutationRefused,
  NotThere,
  TargetUnfit,
  TransferConflict
} from "../../api/problems.ts"
import { ExplainLeaderReport, LeaderReport, TransferReport } from "./responses.ts"

/** The node that should lead. */
export const Target = Schema.Struct({
  to: Schema.String.check(Schema.isMinLength(1), Schema.isMaxLength(128))
})
/** What every transfer may fail with. */
export const transferRefusals = [MutationRefused, NotThere, TransferConflict, TargetUnfit] as const

export const LeadershipGroup = HttpApiGroup.make("leadership")
  .add(
    HttpApiEndpoint.get("explainLeader", "/v1/explain/leader", {
      success: ExplainLeaderReport,
      error: NotThere
    }).annotateMerge(
      describe("Why the agents' leader leads and the other nodes do not. The leader answers if it is reachable.")
    ),
    HttpApiEndpoint.post("transferLeader", "/v1/leader/transfer", {
      payload: Target,
      success: TransferReport.pipe(HttpApiSchema.status(202)),
      error: [...transferRefusals, LeaderUnavailable]
    }).annotateMerge(
      describe(
        "Transfers the agents' leadership to a node. Any agent accepts the request. Returns 202 when the leader has resigned or is about to; /leader then shows the new leader."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Explain and transfer leadership." }))

/** The probe for the leader. `?group=` is answered by a feature that knows the engine's groups. */
export const LeaderApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("leader", "/leader", {
    query: { group: Schema.optionalKey(GroupId) },
    success: [LeaderReport, LeaderReport.pipe(HttpApiSchema.status(503))],
    error: [NotThere, EngineUnavailable]
  }).annotateMerge(
    describe(
      "200 while this node leads the agents, otherwise 503. With ?group=, asks the local engine node whether it leads that group."
    )
  )
)
