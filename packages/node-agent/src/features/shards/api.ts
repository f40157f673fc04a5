/** Routes that pin shards. Those that show them come from `@coterie/rebalancer`. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

import { describe, Index } from "../../api/parameters.ts"
import { overrideRefusals } from "../drain/api.ts"
import { OverridesReport } from "../drain/responses.ts"

const shard = { space: Schema.String, shard: Index }
const shardPinPath = "/v1/shards/:space/:shard/pin"

export const ShardPinsApi = HttpApiGroup.make("steering").add(
  HttpApiEndpoint.post("pinShard", shardPinPath, {
    params: shard,
    payload: Schema.Struct({ node: NodeId }),
    success: OverridesReport,
    error: overrideRefusals
  }).annotateMerge(describe("Pin a shard to a node. It stays there while the node runs shards.")),
  HttpApiEndpoint.delete("unpinShard", shardPinPath, {
    params: shard,
    success: OverridesReport,
    error: overrideRefusals
  }).annotateMerge(describe("Unpin a shard, so that it may move again."))
)
