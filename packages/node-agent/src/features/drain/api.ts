/** Routes that steer the whole cluster. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe, GroupId } from "../../api/parameters.ts"
import {
  BalanceRefused,
  EngineUnavailable,
  LeaderUnavailable,
  MutationRefused,
  NotThere
} from "../../api/problems.ts"
import { NodeDrainReport, SteeringReport } from "./responses.ts"

const steeringRefusals = [MutationRefused, NotThere, LeaderUnavailable] as const
const member = { id: NodeId }
const drainPath = "/v1/members/:id/drain"

const shard = { space: Schema.String, shard: Schema.FiniteFromString.pipe(Schema.decodeTo(Schema.Natural)) }
const shardPinPath = "/v1/shards/:space/:shard/pin"

const slot = { slot: shard.shard }
const slotPinPath = "/v1/slots/:slot/pin"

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
    }).annotateMerge(describe("End the pause.")),
    HttpApiEndpoint.post("pinShard", shardPinPath, {
      params: shard,
      payload: Schema.Struct({ node: NodeId }),
      success: SteeringReport,
      error: steeringRefusals
    }).annotateMerge(describe("Have a shard go to a node, and stay there while the node runs shards.")),
    HttpApiEndpoint.delete("unpinShard", shardPinPath, {
      params: shard,
      success: SteeringReport,
      error: steeringRefusals
    }).annotateMerge(describe("Let a shard go where it is best.")),
    HttpApiEndpoint.post("pinSlot", slotPinPath, {
      params: slot,
      payload: Schema.Struct({ node: Schema.optionalKey(NodeId) }),
      success: SteeringReport,
      error: [...steeringRefusals, BalanceRefused, EngineUnavailable]
    }).annotateMerge(
      describe("Keep a slot of the Valkey Cluster on the shard of a node; without a node, where it is.")
    ),
    HttpApiEndpoint.delete("unpinSlot", slotPinPath, {
      params: slot,
      success: SteeringReport,
      error: steeringRefusals
    }).annotateMerge(describe("Let a slot move again.")),
    HttpApiEndpoint.delete("unpinGroup", "/v1/groups/:group/pin", {
      params: { group: GroupId },
      success: SteeringReport,
      error: steeringRefusals
    }).annotateMerge(describe("Let a group of the engine be led from where it is best."))
  )
  .annotateMerge(OpenApi.annotations({ description: "What operators decide about the whole cluster." }))
