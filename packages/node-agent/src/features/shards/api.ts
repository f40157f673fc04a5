/** Routes that pin shards. Those that show them come from `@coterie/rebalancer`. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

import { describe, Index } from "../../api/parameters.ts"
import { steeringRefusals } from "../drain/api.ts"
import { SteeringReport } from "../drain/responses.ts"

const shard = { space: Schema.String, shard: Index }
const shardPinPath = "/v1/shards/:space/:shard/pin"

/** Pins of shards. */
export const ShardPinsApi = HttpApiGroup.make("steering").add(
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
  }).annotateMerge(describe("Let a shard go where it is best."))
)
