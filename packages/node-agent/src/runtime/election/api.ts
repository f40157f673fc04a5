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

/** Who is to lead. */
export const Target = Schema.Struct({
  to: Schema.String.check(Schema.isMinLength(1), Schema.isMaxLength(128))
})
/** What every transfer may fail with. */
export const transferRefusals = [MutationRefused, NotThere, TransferConflict, TargetUnfit] as const

/** Why somebody leads, and who should. */
export const LeadershipGroup = HttpApiGroup.make("leadership")
  .add(
    HttpApiEndpoint.get("explainLeader", "/v1/explain/leader", {
      success: ExplainLeaderReport,
      error: NotThere
    }).annotateMerge(
      describe("Why the agents' leader leads and nobody else, answered by the leader when it can be reached.")
    ),
    HttpApiEndpoint.post("transferLeader", "/v1/leader/transfer", {
      payload: Target,
      success: TransferReport.pipe(HttpApiSchema.status(202)),
      error: [...transferRefusals, LeaderUnavailable]
    }).annotateMerge(
      describe(
        "Has the agents' leader, wherever it is, hand leadership to a node; 202 when it has let go or is about to, /leader then tells who leads."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Why somebody leads, and who should." }))

/** The probe for the leader. `?group=` is answered by a feature that knows the engine's groups. */
export const LeaderApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("leader", "/leader", {
    query: { group: Schema.optionalKey(GroupId) },
    success: [LeaderReport, LeaderReport.pipe(HttpApiSchema.status(503))],
    error: [NotThere, EngineUnavailable]
  }).annotateMerge(
    describe(
      "200 while this node leads: the agents, or with ?group= that group of the engine, whose local node is asked; else 503."
    )
  )
)
