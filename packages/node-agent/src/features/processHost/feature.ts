/** Runs the replicas of this node as processes, from the node's own configuration. */
import type { ReplicaHost } from "@coterie/rebalancer"
import type { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import { acceptDiskCommand } from "./commands.ts"
import { hostProblems, hostSections } from "./config.ts"

/**
 * Runs replicas as processes, and adds the keys `replicas.host` and `replicas.profiles`. Provides `ReplicaHost`, so
 * list it before `replicas`.
 */
export const processHost = defineFeature({
  name: "processHost",
  config: hostSections,
  reloadable: ["replicas.profiles"],
  commands: [acceptDiskCommand],
  check: hostProblems,
  notices: async (config, engines) => (await import("./profileNotices.ts")).profileNotices(config, engines),
  rules: async () => (await import("./core/rules.ts")).hostRules,
  layer: async (config): Promise<Layer.Layer<ReplicaHost, AgentFailed, Runtime>> =>
    (await import("./layer.ts")).hostLayer(config)
})
