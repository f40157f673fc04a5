/** Runs `Rebalancer` on the elected agent, over a control store, load metrics and a dispatcher that a program gives in code. */
import type { ControlStore, LoadMetrics, MigrationDispatcher } from "@coterie/rebalancer"
import { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { defineFeature } from "../../Feature.ts"
import type { ClusterServices } from "../../runtime/cluster/startCluster.ts"
import { rebalancerKeys } from "./config.ts"
import { rebalancerStatus } from "./status.ts"

/** What a program gives in code. */
export interface RebalancerParts {
  /** What the rebalancer reads and changes; it runs on the elected node when `rebalancer.enabled` is set. */
  readonly rebalancing?: Layer.Layer<
    ControlStore | LoadMetrics | MigrationDispatcher,
    AgentFailed,
    ClusterServices
  >
}

/** The key `rebalancer.enabled`. Needs `drain` and `groups`. */
export const rebalancer = defineFeature({
  name: "rebalancer",
  config: { rebalancer: rebalancerKeys },
  status: [rebalancerStatus],
  layer: async ({ rebalancer: { enabled, interval } }, parts: RebalancerParts) =>
    enabled ? (await import("./layer.ts")).rebalancerLayer(interval, parts.rebalancing) : Layer.empty
})
