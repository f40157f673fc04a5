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
import { ExplainLeaderReport, GroupTransferReport, TransferReport } from "../../api/responses.ts"

/** Who is to lead. */
const Target = Schema.Struct({
  to: Schema.String.check(Schema.isMinLength(1), Schema.isMaxLength(128))
})
/** Who is to lead a group, and whether the agents keep it there. */
const GroupTarget = Schema.Struct({ ...Target.fields, stay: Schema.optionalKey(Schema.Boolean) })
const transferRefusals = [MutationRefused, NotThere, TransferConflict, TargetUnfit] as const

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
    ),
    HttpApiEndpoint.post("transferGroup", "/v1/groups/:group/transfer", {
      params: { group: GroupId },
      payload: GroupTarget,
      success: GroupTransferReport.pipe(HttpApiSchema.status(202)),
      error: [...transferRefusals, EngineUnavailable, LeaderUnavailable]
    }).annotateMerge(
      describe(
        "Has the agent beside the group's leader, wherever it is, hand leadership to a voter, or to the one beside a node; the answer says who leads after it."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Why somebody leads, and who should." }))
