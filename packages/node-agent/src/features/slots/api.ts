/** Routes about the slots of a Valkey Cluster. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

import { describe, Index } from "../../api/parameters.ts"
import { BalanceRefused, EngineUnavailable } from "../../api/problems.ts"
import { overrideRefusals } from "../drain/api.ts"
import { OverridesReport } from "../drain/responses.ts"

const slot = { slot: Index }
const slotPinPath = "/v1/slots/:slot/pin"

/** Pins of slots. */
export const SlotPinsApi = HttpApiGroup.make("steering").add(
  HttpApiEndpoint.post("pinSlot", slotPinPath, {
    params: slot,
    payload: Schema.Struct({ node: Schema.optionalKey(NodeId) }),
    success: OverridesReport,
    error: [...overrideRefusals, BalanceRefused, EngineUnavailable]
  }).annotateMerge(describe("Keep a slot of the Valkey Cluster on the shard of a node; without a node, where it is.")),
  HttpApiEndpoint.delete("unpinSlot", slotPinPath, {
    params: slot,
    success: OverridesReport,
    error: overrideRefusals
  }).annotateMerge(describe("Let a slot move again."))
)
