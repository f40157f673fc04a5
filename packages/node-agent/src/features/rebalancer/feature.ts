/** Rebalances shards that the user's own code reads and moves. */
import type { LeaderLease } from "@coterie/election"
import type { MigrationDispatcher } from "@coterie/rebalancer"
import { Effect, Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Workloads } from "../drain/Workloads.ts"
import { rebalanceCommand } from "./commands.ts"
import { rebalancerKeys } from "./config.ts"
import { rebalancerStatus } from "./status.ts"

/**
 * Adds `coterie rebalance` and the key `rebalancer.enabled`. Needs `drain`, and an earlier feature that provides
 * `Placement` and `MigrationDispatcher`.
 */
export const rebalancer = defineFeature({
  name: "rebalancer",
  config: { rebalancer: rebalancerKeys },
  reloadable: ["rebalancer.backpressureCpu", "rebalancer.interval", "rebalancer.mode"],
  commands: [rebalanceCommand],
  status: [rebalancerStatus],
  rules: async () => (await import("./core/rules.ts")).shardRules,
  layer: async (config): Promise<Layer.Layer<never, AgentFailed, Overrides | Runtime | Workloads>> =>
    config.rebalancer.enabled
      ? (await import("./layer.ts")).rebalancerLayer(config.rebalancer)
      : (await import("./offLayer.ts")).offLayer("the rebalancer is off; set rebalancer.enabled: true")
})

/**
 * Gives the feature `rebalancer` a dispatcher whose layer needs `LeaderLease`. Return it from an earlier feature,
 * beside `Placement`. The layer is built each time that this agent becomes the leader, and closed when it stops
 * leading. If the layer fails, moves fail with its error, and it is built again after 10 s.
 */
export const fencedDispatcher = <E, R>(
  dispatcher: Layer.Layer<MigrationDispatcher, E, R>
): Layer.Layer<never, never, Exclude<R, LeaderLease>> =>
  Layer.unwrap(Effect.promise(async () => (await import("./shards/FencedDispatcher.ts")).keepForTerms(dispatcher)))
