/**
 * Takes a node out for good, or replaces it: its drain, its members of the engines' groups, and whatever else an engine
 * has on it.
 */
import type { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Turns } from "../drain/Turns.ts"
import type { Workloads } from "../drain/Workloads.ts"
import type { Groups } from "../groups/Groups.ts"
import { decommissionCommand, recommissionCommand, recoverQuorumCommand, replaceCommand } from "./commands.ts"
import { decommissionSections } from "./config.ts"
import { decommissionStatus } from "./status.ts"

/**
 * Adds `coterie decommission`, `replace`, `recommission` and `recover-quorum`. Needs `drain` and `groups`; list it
 * after `shards`.
 */
export const decommission = defineFeature({
  name: "decommission",
  config: decommissionSections,
  reloadable: ["decommission.enabled", "decommission.moveVotes"],
  commands: [decommissionCommand, replaceCommand, recommissionCommand, recoverQuorumCommand],
  status: [decommissionStatus],
  tables: async () => (await import("./tables.ts")).decommissionTables,
  rules: async () => (await import("./core/rules.ts")).decommissionRules,
  layer: async (config): Promise<Layer.Layer<never, AgentFailed, Groups | Overrides | Runtime | Turns | Workloads>> =>
    (await import("./layer.ts")).decommissionLayer(config)
})
