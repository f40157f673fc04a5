/** These routes create, resize, find and delete groups. Any agent serves them. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { CarriesFiles } from "../../../api/apiOf.ts"
import { describe } from "../../../api/parameters.ts"
import { EngineUnavailable, LeaderUnavailable, NotThere } from "../../../api/problems.ts"
import { change, changeFields } from "../api.ts"
import { EndpointsReport, GroupRecordReport } from "../responses.ts"

const { params } = change
const profile = Schema.optional(Schema.String.check(Schema.isMaxLength(63))).annotate({
  description: "A key of `replicas.profiles`. Default: `default`"
})

export const GroupListApi = HttpApiGroup.make("groupList")
  .add(
    HttpApiEndpoint.put("create", "/v1/groups/:group", {
      ...change,
      payload: Schema.Struct({ replicas: Schema.optional(Schema.Int), profile })
    }).annotateMerge(
      describe("Create an empty group, by default with 3 replicas. A repeat changes nothing.")
    ),
    HttpApiEndpoint.get("show", "/v1/groups/:group", {
      params,
      success: GroupRecordReport,
      error: [LeaderUnavailable, NotThere]
    }).annotateMerge(describe("A group's record, and whether it has all of its voters.")),
    HttpApiEndpoint.patch("set", "/v1/groups/:group", {
      ...change,
      payload: Schema.Struct({ replicas: Schema.Int })
    }).annotateMerge(describe("Change a group's number of replicas.")),
    HttpApiEndpoint.post("delete", "/v1/groups/:group/delete", {
      ...change,
      payload: Schema.Struct(changeFields)
    }).annotateMerge(describe("Delete a group with all of its data.")),
    HttpApiEndpoint.get("endpoints", "/v1/groups/:group/endpoints", {
      params,
      success: EndpointsReport,
      error: [EngineUnavailable, NotThere]
    }).annotateMerge(describe("Where a group's clients connect, the leader first. It needs no coordinator."))
  )
  .annotateMerge(OpenApi.annotations({ description: "The platform's groups." }))

export const GroupBackupApi = HttpApiGroup.make("groupBackups")
  .add(
    HttpApiEndpoint.put("restore", "/v1/groups/:group/backup", {
      ...change,
      query: {
        replicas: Schema.optional(Schema.NumberFromString.check(Schema.isInt())),
        profile,
        dryRun: Schema.optional(Schema.Literal("true"))
      }
    }).annotateMerge(
      describe(
        "Create a group from the engine's backup, which is the body. This node takes the first replica."
      )
    )
  )
  .annotate(CarriesFiles, true)
  .annotateMerge(OpenApi.annotations({ description: "New groups from backups." }))
