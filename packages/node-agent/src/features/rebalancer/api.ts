/** The routes of `coterie rebalance`. The features `rebalancer` and `slots` both serve them. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { assumptions, describe } from "../../api/parameters.ts"
import {
  AssumptionUnreadable,
  BalanceRefused,
  EngineUnavailable,
  MutationRefused,
  NotThere
} from "../../api/problems.ts"
import { BalanceReport, BalanceRunReport, ExplainBalanceReport } from "./responses.ts"

const planFailures = [NotThere, EngineUnavailable, AssumptionUnreadable] as const

/** Which node of a Valkey Cluster carries which slots. */
export const BalanceGroup = HttpApiGroup.make("balance")
  .add(
    HttpApiEndpoint.get("balance", "/v1/balance", {
      query: { if: assumptions, allowNoReplica: Schema.optionalKey(Schema.Literals(["true", "false"])) },
      success: BalanceReport,
      error: planFailures
    }).annotateMerge(
      describe(
        "Measures the load, for some seconds in a Valkey Cluster, and plans which slots or shards should move; with ?if=add 2 nodes, ?if=drain NODE or ?if=lose NODE for such a cluster. With ?allowNoReplica=true, primaries without a replica get slots too."
      )
    ),
    HttpApiEndpoint.get("explainSlot", "/v1/explain/slot", {
      query: { slot: Schema.NumberFromString.check(Schema.isInt()) },
      success: ExplainBalanceReport,
      error: planFailures
    }).annotateMerge(describe("Why a slot is where it is.")),
    HttpApiEndpoint.get("explainNode", "/v1/explain/node", {
      query: { node: Schema.String.check(Schema.isMaxLength(256)) },
      success: ExplainBalanceReport,
      error: planFailures
    }).annotateMerge(describe("Why a primary has its present load, and what would reduce it.")),
    HttpApiEndpoint.get("balanceRun", "/v1/balance/run", {
      success: BalanceRunReport,
      error: NotThere
    }).annotateMerge(describe("How far the last plan has been carried out.")),
    HttpApiEndpoint.post("applyBalance", "/v1/balance/run", {
      payload: Schema.Struct({ plan: Schema.String.check(Schema.isMaxLength(128)) }),
      success: BalanceRunReport.pipe(HttpApiSchema.status(202)),
      error: [MutationRefused, NotThere, BalanceRefused]
    }).annotateMerge(describe("Starts a plan that /v1/balance has just returned.")),
    HttpApiEndpoint.delete("stopBalance", "/v1/balance/run", {
      success: BalanceRunReport,
      error: [MutationRefused, NotThere]
    }).annotateMerge(describe("Stops the run; migrations in progress finish."))
  )
  .annotateMerge(OpenApi.annotations({ description: "Which node of a Valkey Cluster carries which slots." }))
