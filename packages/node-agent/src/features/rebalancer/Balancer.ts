/**
 * The port to whatever an agent balances: a user's shards, or the slots of a cluster. `serveBalance` turns it into
 * routes and a status line.
 */
import type { PlacementUnavailable } from "@coterie/rebalancer"
import type { Effect } from "effect"

import type { AssumptionUnreadable, BalanceRefused, NotThere } from "../../api/problems.ts"
import type { PlanRun, PlanRuns } from "./balance/planRuns.ts"
import type { RebalancerConfig } from "./config.ts"
import type { BalanceReport, ExplainBalanceReport } from "./responses.ts"

/** The keys of `rebalancer` that apply to slots and shards alike. */
export type BalanceSettings = Pick<RebalancerConfig["rebalancer"], "interval" | "mode">

type Explained = Effect.Effect<Pick<ExplainBalanceReport, "sentences" | "subject">, NotThere | PlacementUnavailable>

export interface Balancer {
  /** Absent for slots, which any agent may plan and move. Only the agents' leader does that for shards. */
  readonly unit?: "shard"
  readonly settings: Effect.Effect<BalanceSettings>
  /** The number of moves in the last plan; undefined if there is no plan, or it is out of date. */
  readonly wanted: Effect.Effect<number | undefined>
  /** Measures and plans. With `assumptions`, the plan is for the cluster that they describe. */
  plan(request: {
    readonly assumptions: ReadonlyArray<string>
    readonly allowsNoReplica: boolean
  }): Effect.Effect<
    Omit<BalanceReport, "asOf" | "assumptions" | "node" | "schema" | "unit">,
    AssumptionUnreadable | PlacementUnavailable
  >
  explainShard(shard: number): Explained
  explainNode(name: string): Explained
  /** Starts to carry out the recent plan with this id. */
  apply(id: string): Effect.Effect<PlanRun, BalanceRefused>
  readonly runs: Pick<PlanRuns, "current" | "stop">
}
