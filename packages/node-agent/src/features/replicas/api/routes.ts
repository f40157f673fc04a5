/** These routes show the replicas of many groups, and create, change and delete groups. Any agent serves them. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { CarriesFiles } from "../../../api/apiOf.ts"
import { describe } from "../../../api/parameters.ts"
import { EngineUnavailable, LeaderUnavailable, MutationRefused, NotThere } from "../../../api/problems.ts"
import { GroupChangeRefused, PlacementRefused } from "../model/errors.ts"
import {
  AddressReport,
  BackupListReport,
  BackupReport,
  EndpointsReport,
  ExplainReplicasReport,
  GroupChangeReport,
  GroupListReport,
  GroupRecordReport,
  PlacementReport,
  ReplicasReport
} from "../model/responses.ts"

/** The request has a field, parameter or header that the route must not ignore. */
export class UnknownField extends HttpApiError.Problem<UnknownField>()("UnknownField", {
  type: "urn:coterie:unknown-field",
  status: 400,
  title: "Unknown field"
}) {}

/** No voter of the group could be backed up. */
export class BackupFailed extends HttpApiError.Problem<BackupFailed>()("BackupFailed", {
  type: "urn:coterie:backup-failed",
  status: 409,
  title: "The group was not backed up"
}) {}

const group = Schema.NonEmptyString.check(Schema.isMaxLength(128))

const node = Schema.NonEmptyString.check(Schema.isMaxLength(160)).annotate({
  description: "The id of a node, or the name of a replica"
})

const changeFields = {
  id: Schema.optional(Schema.String).annotate({
    description: "The group's id, as a dry run returns it. The request is refused if the group has another one."
  }),
  dryRun: Schema.optional(Schema.Boolean)
}

const change = {
  params: { group },
  success: GroupChangeReport,
  error: [GroupChangeRefused, LeaderUnavailable, MutationRefused, NotThere, UnknownField]
} as const

const replica = Schema.optional(Schema.String).annotate({
  description: "The replica's name, as a dry run returns it. The request then concerns no other replica."
})

const again = Schema.optional(Schema.Boolean).annotate({
  description: "Use the source of an earlier recovery again, and give up all writes since then."
})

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
      payload: Schema.Struct({ from: Schema.optional(node), replica, again, ...changeFields })
    }).annotateMerge(
      describe(
        "Make one node's replica the group, under a new id; the others keep their data. Without `from`, only name the most recent one."
      )
    ),
    HttpApiEndpoint.post("discard", "/v1/groups/:group/discard", {
      ...change,
      payload: Schema.Struct({ node, replica, ...changeFields })
    }).annotateMerge(describe("Give one node's replica up. A voter is rebuilt before its data is deleted.")),
    HttpApiEndpoint.post("clearMark", "/v1/groups/:group/clear-mark", {
      ...change,
      payload: Schema.Struct({ node, dryRun: changeFields.dryRun })
    }).annotateMerge(describe("Declare that a replica that is marked as damaged has the right data."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Which node holds which replicas." }))

const { params } = change
const profile = Schema.optional(Schema.String.check(Schema.isMaxLength(63))).annotate({
  description: "A key of `replicas.profiles`. Default: `default`"
})

const port = Schema.optional(Schema.Int).annotate({
  description: "The group's port on every machine, from 1024 to 65535"
})

const clientCa = Schema.String.annotate({
  description: "The PEM text of the tenant's CA. The group's client ports trust it beside the platform's"
})

const maxBytes = Schema.Finite.annotate({ description: "The limit of the group's database" })

const restoreFields = {
  ...changeFields,
  again: Schema.optional(Schema.Boolean).annotate({
    description: "Use the backup of the latest restore again, and give up all writes since then."
  }),
  votersGone: Schema.optional(Schema.Boolean).annotate({
    description: "The old voters that the agents cannot stop are switched off."
  })
}

export const GroupListApi = HttpApiGroup.make("groupList")
  .add(
    HttpApiEndpoint.put("create", "/v1/groups/:group", {
      ...change,
      payload: Schema.Struct({
        replicas: Schema.optional(Schema.Int),
        profile,
        port,
        clientCa: Schema.optional(clientCa),
        maxBytes: Schema.optional(maxBytes),
        dryRun: changeFields.dryRun
      })
    }).annotateMerge(describe("Create an empty group, by default with 3 replicas. A repeat changes nothing.")),
    HttpApiEndpoint.get("show", "/v1/groups/:group", {
      params,
      query: { details: Schema.optional(Schema.Literal("true")) },
      success: GroupRecordReport,
      error: [LeaderUnavailable, NotThere]
    }).annotateMerge(
      describe(
        "A group's record, and whether it has all of its voters. `details` adds its findings, who may connect, and what each replica uses."
      )
    ),
    HttpApiEndpoint.patch("set", "/v1/groups/:group", {
      ...change,
      payload: Schema.Struct({
        replicas: Schema.optional(Schema.Int),
        port,
        clientCa: Schema.optionalKey(Schema.NullOr(clientCa)),
        maxBytes: Schema.optionalKey(Schema.NullOr(maxBytes))
      }).check(
        Schema.makeFilter((wanted) =>
          Object.values(wanted).every((one) => one === undefined)
            ? "expected replicas or port, clientCa or maxBytes"
            : undefined
        )
      )
    }).annotateMerge(
      describe("Change a group's number of replicas, its port, its CA or its limit. `null` removes a CA or a limit.")
    ),
    HttpApiEndpoint.post("restore", "/v1/groups/:group/restore", {
      ...change,
      payload: Schema.Struct({
        backup: Schema.NonEmptyString.check(Schema.isMaxLength(255)),
        ...restoreFields
      })
    }).annotateMerge(describe("Replace a group's data with one of its listed backups.")),
    HttpApiEndpoint.post("delete", "/v1/groups/:group/delete", {
      ...change,
      payload: Schema.Struct({ ...changeFields, purge: Schema.optional(Schema.Boolean) })
    }).annotateMerge(
      describe("Delete a group with all of its data. With `purge`, the nodes keep nothing for `keepRemoved`.")
    ),
    HttpApiEndpoint.get("list", "/v1/replicas/groups", {
      success: GroupListReport,
      error: LeaderUnavailable
    }).annotateMerge(describe("The platform's groups, each with its port and its state.")),
    HttpApiEndpoint.post("backUp", "/v1/groups/:group/backups", {
      params,
      success: BackupReport,
      error: [BackupFailed, EngineUnavailable, MutationRefused, NotThere, UnknownField]
    }).annotateMerge(describe("Back up one of a group's voters now. The file stays on that voter's node.")),
    HttpApiEndpoint.get("backups", "/v1/groups/:group/backups", {
      params,
      success: BackupListReport,
      error: NotThere
    }).annotateMerge(describe("A group's backups with their nodes, also after its deletion. It needs no coordinator.")),
    HttpApiEndpoint.get("address", "/v1/groups/:group/address", {
      params,
      success: AddressReport,
      error: [EngineUnavailable, NotThere]
    }).annotateMerge(
      describe("The URLs for a group's clients, which stay when its replicas move. It needs no coordinator.")
    ),
    HttpApiEndpoint.get("endpoints", "/v1/groups/:group/endpoints", {
      params,
      success: EndpointsReport,
      error: [EngineUnavailable, NotThere]
    }).annotateMerge(describe("Where a group's voters are now, the leader first. It needs no coordinator."))
  )
  .annotateMerge(OpenApi.annotations({ description: "The platform's groups." }))

/** Its value is `USER:PASSWORD` in base64. */
export const loginHeader = "coterie-backup-login"

/** Its value is `GROUP ID`, as the file's label or name has them. With it, a dry run can refuse another group's file. */
export const originHeader = "coterie-backup-origin"

export const GroupBackupApi = HttpApiGroup.make("groupBackups")
  .add(
    HttpApiEndpoint.put("restore", "/v1/groups/:group/backup", {
      ...change,
      query: {
        replicas: Schema.optional(Schema.NumberFromString.check(Schema.isInt())),
        profile,
        port: Schema.optional(Schema.NumberFromString.check(Schema.isInt())),
        clientCa: Schema.optional(clientCa),
        maxBytes: Schema.optional(Schema.FiniteFromString),
        dryRun: Schema.optional(Schema.Literal("true"))
      }
    }).annotateMerge(
      describe("Create a group from the engine's backup, which is the body. This node takes the first replica.")
    ),
    HttpApiEndpoint.put("replace", "/v1/groups/:group/data", {
      ...change,
      query: restoreFields
    }).annotateMerge(describe("Replace a group's data with the engine's backup, which is the body."))
  )
  .annotate(CarriesFiles, true)
  .annotateMerge(OpenApi.annotations({ description: "Uploads of backups." }))
