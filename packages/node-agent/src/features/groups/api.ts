/** These routes show the engine's groups and their history, and transfer or pin their leaders. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"

import { describe, GroupId, limit } from "../../api/parameters.ts"
import { EngineUnavailable, LeaderUnavailable, NotThere } from "../../api/problems.ts"
import type { Engines } from "../../engines/Engines.ts"
import { Target, transferRefusals } from "../../runtime/election/api.ts"
import { overrideRefusals } from "../drain/api.ts"
import { OverridesReport } from "../drain/responses.ts"
import {
  GroupsReport,
  GroupTransferReport,
  HistoryReport,
  PrimariesReport,
  StepDownReport,
  StoreReport
} from "./responses.ts"

/** `/v1/store`, with the schema that the kinds of engine make of it. */
export const storeApi = <Report extends Schema.Codec<StoreReport, unknown>>(report: Report) =>
  HttpApiGroup.make("state").add(
    HttpApiEndpoint.get("store", "/v1/store", { success: report, error: NotThere }).annotateMerge(
      describe("Every replica of the engine's groups combined from all agents' observations; the same at every node.")
    )
  )

/** The fields that these kinds of engine add to `/v1/store`, and the schema with them. */
export const loadStoreFields = async (kinds: Engines["Service"]) => {
  const fields = await Promise.all(Object.values(kinds).flatMap(({ storeField }) => storeField?.() ?? []))
  const schema: Schema.Codec<StoreReport, unknown> = Schema.Struct({
    ...StoreReport.fields,
    ...Object.fromEntries(fields.map(({ name, schema }) => [name, Schema.optional(schema)] as const))
  })
  return { fields, schema }
}

/** The engine's groups and their history. */
export const GroupsApi = HttpApiGroup.make("state").add(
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

/** The next leader of a group, and whether to pin it. */
const GroupTarget = Schema.Struct({
  ...Target.fields,
  stay: Schema.optionalKey(Schema.Boolean),
  acceptUnchecked: Schema.optionalKey(Schema.Boolean),
  /** The caller has just checked the target, so the agent need not read the whole engine again. */
  isChecked: Schema.optionalKey(Schema.Boolean)
})

/** Transfers of a group's leadership. */
export const GroupTransferApi = HttpApiGroup.make("leadership").add(
  HttpApiEndpoint.post("transferGroup", "/v1/groups/:group/transfer", {
    params: { group: GroupId },
    payload: GroupTarget,
    success: GroupTransferReport.pipe(HttpApiSchema.status(202)),
    error: [...transferRefusals, EngineUnavailable, LeaderUnavailable]
  }).annotateMerge(
    describe(
      "Transfers a group's leadership to a voter, or to the voter beside a node; a shard fails over to that replica. Any agent accepts the request. The response names the resulting leader."
    )
  )
)

/** Failovers away from a member that is about to stop. */
export const StepDownApi = HttpApiGroup.make("leadership").add(
  HttpApiEndpoint.post("stepDown", "/v1/step-down", {
    payload: Schema.Struct({ node: GroupId, dryRun: Schema.optionalKey(Schema.Boolean) }),
    success: StepDownReport,
    error: [...transferRefusals, EngineUnavailable, LeaderUnavailable]
  }).annotateMerge(
    describe(
      "If the member is the primary of a shard, fails it over to the best replica. No data moves, and placement avoids that member for 2 min. Any agent accepts the request."
    )
  )
)

/** The primaries of an engine that promotes replicas. */
export const PrimariesApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("primaries", "/v1/primaries", {
    query: { group: Schema.optionalKey(GroupId) },
    success: PrimariesReport,
    error: [NotThere, EngineUnavailable, LeaderUnavailable]
  }).annotateMerge(describe("Why the primary of each shard is where it is, and which failovers would help."))
)

/** Pins of a group's leader. */
export const GroupPinsApi = HttpApiGroup.make("steering").add(
  HttpApiEndpoint.delete("unpinGroup", "/v1/groups/:group/pin", {
    params: { group: GroupId },
    success: OverridesReport,
    error: overrideRefusals
  }).annotateMerge(describe("Unpin a group of the engine, so that its leader may move again."))
)
