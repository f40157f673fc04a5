import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"

import { describe, GroupId, limit } from "../../api/parameters.ts"
import { EngineUnavailable, LeaderUnavailable, NotThere } from "../../api/problems.ts"
import { Target, transferRefusals } from "../../runtime/election/api.ts"
import { steeringRefusals } from "../drain/api.ts"
import { SteeringReport } from "../drain/responses.ts"
import { GroupsReport, GroupTransferReport, HistoryReport, StoreReport } from "./responses.ts"

/** The engine's groups, their replicas and their history. */
export const GroupsApi = HttpApiGroup.make("state").add(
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
  HttpApiEndpoint.get("groups", "/v1/groups", { success: GroupsReport }).annotateMerge(
    describe(
      "Every group of the engine, as the agent beside its leader tells of it; the same at every node where agents have keys."
    )
  )
)

/** Who is to lead a group, and whether the agents keep it there. */
const GroupTarget = Schema.Struct({ ...Target.fields, stay: Schema.optionalKey(Schema.Boolean) })

/** Transfers of a group's leadership. */
export const GroupTransferApi = HttpApiGroup.make("leadership").add(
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

/** Pins of a group's leader. */
export const GroupPinsApi = HttpApiGroup.make("steering").add(
  HttpApiEndpoint.delete("unpinGroup", "/v1/groups/:group/pin", {
    params: { group: GroupId },
    success: SteeringReport,
    error: steeringRefusals
  }).annotateMerge(describe("Let a group of the engine be led from where it is best."))
)
