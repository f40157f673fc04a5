/** Routes that steer the whole cluster. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { BalanceRefused, LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { NodeDrainReport, SteeringReport } from "./responses.ts"

/** What every change of the overrides may fail with. */
export const steeringRefusals = [MutationRefused, NotThere, LeaderUnavailable] as const
const member = { id: NodeId }
const drainPath = "/v1/members/:id/drain"

/** 30 days: a pause that somebody forgot ends. */
const pauseMillisMax = 2_592_000_000

/** What operators decide about the whole cluster. */
export const SteeringGroup = HttpApiGroup.make("steering")
  .add(
    HttpApiEndpoint.get("steering", "/v1/steering", {
      success: SteeringReport,
      error: [NotThere, LeaderUnavailable]
    }).annotateMerge(describe("Drained nodes, pinned shards, a pause, and who decided what lately.")),
    HttpApiEndpoint.get("nodeDrain", drainPath, {
      params: member,
      success: NodeDrainReport,
      error: NotThere
    }).annotateMerge(
      describe("Whether a node is drained, and what is still there; of one that is not, what would leave.")
    ),
    HttpApiEndpoint.post("drainNode", drainPath, {
      params: member,
      success: NodeDrainReport.pipe(HttpApiSchema.status(202)),
      error: [...steeringRefusals, BalanceRefused]
    }).annotateMerge(
      describe("Have a node's work go elsewhere, and give it none until the drain is taken back.")
    ),
    HttpApiEndpoint.delete("undrainNode", drainPath, {
      params: member,
      success: NodeDrainReport,
      error: steeringRefusals
    }).annotateMerge(describe("Let a node have work again.")),
    HttpApiEndpoint.post("pause", "/v1/pause", {
      payload: Schema.Struct({
        forMs: Schema.Int.check(Schema.isBetween({ minimum: 1000, maximum: pauseMillisMax }))
      }),
      success: SteeringReport,
      error: steeringRefusals
    }).annotateMerge(
      describe(
        "Move nothing by itself in the whole cluster for a while; drains and what is asked for by hand go on."
      )
    ),
    HttpApiEndpoint.delete("resume", "/v1/pause", {
      success: SteeringReport,
      error: steeringRefusals
    }).annotateMerge(describe("End the pause."))
  )
  .annotateMerge(OpenApi.annotations({ description: "What operators decide about the whole cluster." }))
