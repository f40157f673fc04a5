/** Routes for operators' overrides: drains, pins and pauses. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApi, HttpApiEndpoint, HttpApiError, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { BalanceRefused, LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { Batch, BatchRefused, BatchReport, BatchUnconfirmed, PauseMillis } from "./batch/Batch.ts"
import { NodeDrainReport, OverridesReport, VersionsReport } from "./responses.ts"

/** What every change of the overrides may fail with. */
export const overrideRefusals = [MutationRefused, NotThere, LeaderUnavailable] as const

/** The node is the last one that can take some work, and the drain was not forced. */
export class LastNodeRefused extends HttpApiError.Problem<LastNodeRefused>()("LastNodeRefused", {
  type: "urn:coterie:last-node",
  status: 409,
  title: "No other node can take the work"
}) {}

const member = { id: NodeId }
const drainPath = "/v1/members/:id/drain"

export const OverridesApi = HttpApiGroup.make("steering")
  .add(
    HttpApiEndpoint.get("steering", "/v1/steering", {
      success: OverridesReport,
      error: [NotThere, LeaderUnavailable]
    }).annotateMerge(describe("Drained nodes, pins, the current pause, and recent changes by operators.")),
    HttpApiEndpoint.get("localCopy", "/v1/steering/local", {
      success: OverridesReport,
      error: NotThere
    }).annotateMerge(
      describe("What /v1/steering returns, from this node's copy, which may be behind but needs no leader.")
    ),
    HttpApiEndpoint.get("versions", "/v1/steering/versions", {
      success: VersionsReport,
      error: NotThere
    }).annotateMerge(describe("The version of operators' decisions at each agent.")),
    HttpApiEndpoint.post("batch", "/v1/steering/batch", {
      payload: Batch,
      success: BatchReport,
      error: [BatchRefused, BatchUnconfirmed, LeaderUnavailable, MutationRefused]
    })
      // A misspelt `expectedVersion` must not be ignored.
      .annotate(HttpApi.PayloadParseOptions, { onExcessProperty: "error" })
      .annotateMerge(describe("Check a list of drains, pins and pauses as a whole, and store all of them or none.")),
    HttpApiEndpoint.get("nodeDrain", drainPath, {
      params: member,
      success: NodeDrainReport,
      error: NotThere
    }).annotateMerge(describe("Whether a node is drained, and which workloads are still on it or would have to move.")),
    HttpApiEndpoint.post("drainNode", drainPath, {
      params: member,
      query: { force: Schema.optionalKey(Schema.Literals(["true", "false"])) },
      success: NodeDrainReport.pipe(HttpApiSchema.status(202)),
      error: [...overrideRefusals, BalanceRefused, LastNodeRefused]
    }).annotateMerge(
      describe(
        "Move a node's work to other nodes, and give it no work until it is undrained. The last node that can take some work needs ?force=true."
      )
    ),
    HttpApiEndpoint.delete("undrainNode", drainPath, {
      params: member,
      success: NodeDrainReport,
      error: overrideRefusals
    }).annotateMerge(describe("End a node's drain, so that it gets work again.")),
    HttpApiEndpoint.post("pause", "/v1/pause", {
      payload: Schema.Struct({ forMs: PauseMillis }),
      success: OverridesReport,
      error: overrideRefusals
    }).annotateMerge(describe("Pause automatic moves in the whole cluster; drains and manual moves continue.")),
    HttpApiEndpoint.delete("resume", "/v1/pause", {
      success: OverridesReport,
      error: overrideRefusals
    }).annotateMerge(describe("End the pause."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Operators' overrides: drains, pins and pauses." }))
