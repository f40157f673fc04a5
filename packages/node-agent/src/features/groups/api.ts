import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"

import { describe, GroupId, limit } from "../../api/parameters.ts"
import { EngineUnavailable, LeaderUnavailable, NotThere } from "../../api/problems.ts"
import { Target, transferRefusals } from "../../runtime/election/api.ts"
import { overrideRefusals } from "../drain/api.ts"
import { OverridesReport } from "../drain/responses.ts"
import { GroupsReport, GroupTransferReport, HistoryReport, StoreReport } from "./responses.ts"

/** The engine's groups, their replicas and their history. */
export const GroupsApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("store", "/v1/store", { success: StoreReport, error: NotThere }).annotateMerge(
    describe(
      "Every replica of the engine's groups combined from all agents' observations; the same at every node."
    )
  ),
  HttpApiEndpoint.get("history", "/v1/history", {
    query: { group: Schema.optionalKey(GroupId), limit },
    success: HistoryReport
  }).annotateMerge(
    describe(
      "Past leaders of the engine's groups and of the agents, with the cause of each change, combined from all agents."
    )
  ),
  HttpApiEndpoint.get("groups", "/v1/groups", { success: GroupsReport }).annotateMerge(
    describe(
      "Every group of the engine, as reported by the agent beside its leader; the same at every node if the agents have keys."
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
      "Transfers a group's leadership to a voter, or to the voter beside a node. Any agent accepts the request. The response names the resulting leader."
    )
  )
)

/** Pins of a group's leader. */
export const GroupPinsApi = HttpApiGroup.make("steering").add(
  HttpApiEndpoint.delete("unpinGroup", "/v1/groups/:group/pin", {
    params: { group: GroupId },
    success: OverridesReport,
    error: overrideRefusals
  }).annotateMerge(describe("Unpin a group of the engine, so that its leader may move again."))
)
