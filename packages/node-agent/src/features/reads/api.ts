/** The probes by which load balancers route reads. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe, GroupId } from "../../api/parameters.ts"
import { NotThere } from "../../api/problems.ts"

/** A parameter of a probe is missing, unknown or wrong. */
export class ProbeInvalid extends HttpApiError.Problem<ProbeInvalid>()("ProbeInvalid", {
  type: "urn:coterie:probe-invalid",
  status: 400,
  title: "Invalid probe"
}) {}

const verdict = {
  node: Schema.String,
  group: Schema.String,
  ok: Schema.Boolean,
  /** Why not. */
  detail: Schema.optional(Schema.String)
}

/** Whether the local replica is fresh enough. */
export const ReplicaProbeReport = Schema.Struct({
  schema: Schema.Literal("replica/v1"),
  ...verdict,
  /** The replica has every write that was acknowledged this long before the request was sent. Absent if unknown. */
  stalenessMs: Schema.optional(Schema.Finite)
})

/** Whether the group's leader is near enough. */
export const NearProbeReport = Schema.Struct({
  schema: Schema.Literal("near/v1"),
  ...verdict,
  leader: Schema.optional(Schema.String),
  /** Median of the latest round trips to the leader; 0 beside the leader. Absent if unknown. */
  rttMs: Schema.optional(Schema.Finite)
})

const group = Schema.optionalKey(GroupId)
// Text, so that the handler can say what a wrong value should be.
const duration = Schema.optionalKey(Schema.String)

export const ReadsGroup = HttpApiGroup.make("reads")
  .add(
    HttpApiEndpoint.get("replica", "/replica", {
      query: { max_staleness: duration, group },
      success: [ReplicaProbeReport, ReplicaProbeReport.pipe(HttpApiSchema.status(503))],
      error: [ProbeInvalid, NotThere]
    }).annotateMerge(
      describe(
        "200 while the local replica is at most max_staleness behind, such as 2s, and this node is not draining."
      )
    ),
    HttpApiEndpoint.get("near", "/near", {
      query: { rtt: duration, group },
      success: [NearProbeReport, NearProbeReport.pipe(HttpApiSchema.status(503))],
      error: [ProbeInvalid, NotThere]
    }).annotateMerge(
      describe(
        "200 while the round trip to the group's leader is at most rtt, such as 20ms, and this node is not draining."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Probes that route reads." }))
