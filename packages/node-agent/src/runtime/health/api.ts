/** Routes that ask whether a node is well. */
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { MutationRefused } from "../../api/problems.ts"
import { DrainReport, HealthReport } from "./responses.ts"

/** A probe answers 200 or 503 with the same body. */
const probeAnswers = [HealthReport, HealthReport.pipe(HttpApiSchema.status(503))] as const

export const HealthGroup = HttpApiGroup.make("health")
  .add(
    HttpApiEndpoint.get("live", "/health/live", { success: probeAnswers }).annotateMerge(
      describe(
        "200 while the process works: its event loop and its own loops are running. Peers and the engine are not checked."
      )
    ),
    HttpApiEndpoint.get("startup", "/health/startup", { success: probeAnswers }).annotateMerge(
      describe("200 once startup is done.")
    ),
    HttpApiEndpoint.get("ready", "/health/ready", { success: probeAnswers }).annotateMerge(
      describe("200 while the node should get traffic: started, alive in its own view, not replaced and not draining.")
    ),
    HttpApiEndpoint.get("drainState", "/health/drain", { success: DrainReport }).annotateMerge(
      describe("Progress of a drain.")
    ),
    HttpApiEndpoint.post("drain", "/health/drain", {
      success: DrainReport.pipe(HttpApiSchema.status(202)),
      error: MutationRefused
    }).annotateMerge(
      describe("Report not ready and give up the agents' leadership, while everything else keeps working. Idempotent.")
    ),
    HttpApiEndpoint.delete("cancelDrain", "/health/drain", {
      success: DrainReport,
      error: MutationRefused
    }).annotateMerge(describe("Report ready again."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Probes and drain." }))
