/**
 * The routes with which `coterie restart` rolls a changed profile. They need no coordinator's round, and take no
 * program or flag.
 */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "./parameters.ts"
import { MutationRefused } from "./problems.ts"

/** Some of the node's replicas may have been restarted, and some may be down. */
export class ReplicaRestartFailed extends HttpApiError.Problem<ReplicaRestartFailed>()("ReplicaRestartFailed", {
  type: "urn:coterie:replica-restart-failed",
  status: 500,
  title: "The replicas did not restart"
}) {}

export const NamedReplicas = Schema.Array(Schema.Struct({ group: Schema.String, name: Schema.String }))

/**
 * `versionProblem` says why the profile's program must not run the replica, and `restartProblem` what else rules its
 * restart out.
 */
export const OutdatedReplicas = Schema.Array(
  Schema.Struct({
    group: Schema.String,
    name: Schema.String,
    versionProblem: Schema.optional(Schema.String),
    restartProblem: Schema.optional(Schema.String)
  })
)

export const ReplicaNames = Schema.Array(Schema.String).check(Schema.isMinLength(1))

export const ProfilesApi = HttpApiGroup.make("profiles")
  .add(
    HttpApiEndpoint.get("outdated", "/v1/replicas/outdated", {
      success: Schema.Struct({
        schema: Schema.Literal("outdated-replicas/v1"),
        nodes: Schema.Array(Schema.Struct({ node: Schema.String, replicas: OutdatedReplicas })),
        unchecked: Schema.Array(Schema.Struct({ node: Schema.String, reason: Schema.String }))
      })
    }).annotateMerge(describe("The replicas that run with an earlier version of their profile or its files, by node.")),
    HttpApiEndpoint.post("restart", "/v1/members/:id/replicas/restart", {
      params: { id: NodeId },
      payload: Schema.Struct({ replicas: ReplicaNames }),
      success: Schema.Struct({ schema: Schema.Literal("restarted-replicas/v1"), replicas: NamedReplicas }),
      error: [MutationRefused, ReplicaRestartFailed]
    }).annotateMerge(
      describe(
        "Restart a node's replicas with their current profile. The node must have its turn in a rolling restart."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Changed profiles of replicas." }))
