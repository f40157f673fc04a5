/** Moves the replicas of many groups between nodes, for a platform that provides `ReplicaHost`. */
import type { ReplicaHost } from "@coterie/rebalancer"
import type { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Turns } from "../drain/Turns.ts"
import type { Workloads } from "../drain/Workloads.ts"
import type { Groups } from "../groups/Groups.ts"
import { groupCommand, rebalanceCommands, replicasCommand, whyReplicasCommand } from "./cli/commands.ts"
import { replicasProblems, replicasReloadable, replicasSections } from "./config.ts"
import { replicasStatus } from "./findings/status.ts"
import type { Replicas } from "./Replicas.ts"

export { Replicas } from "./Replicas.ts"

type Needs = Groups | Overrides | ReplicaHost | Runtime | Turns | Workloads

/**
 * Adds `coterie replicas`, `group`, `rebalance` and `why replicas`, and the section `replicas`. Needs `drain`,
 * `groups`, and an earlier feature that provides `ReplicaHost`; provides `Replicas`.
 */
export const replicas = defineFeature({
  name: "replicas",
  config: replicasSections,
  reloadable: replicasReloadable,
  check: replicasProblems,
  findsGroups: true,
  commands: [replicasCommand, groupCommand],
  commandsFor: rebalanceCommands,
  subcommands: { why: [whyReplicasCommand] },
  status: [replicasStatus],
  rules: async () => {
    const { noCoordinator, replicasRules } = await import("./findings/core/rules.ts")
    const { machineDown } = await import("./findings/core/machineDown.ts")
    const { dataRules } = await import("./health/core/withHealth.ts")
    return [machineDown, ...dataRules, noCoordinator, ...replicasRules]
  },
  layer: async (config): Promise<Layer.Layer<Replicas, AgentFailed, Needs>> =>
    (await import("./layer.ts")).replicasLayer(config)
})
