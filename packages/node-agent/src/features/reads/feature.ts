/** Tracks how far the replicas beside this agent are behind in time, and answers load balancers that route reads. */
import type { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Groups } from "../groups/Groups.ts"
import { readsSections } from "./config.ts"

/** Adds the probes `/replica` and `/near`, and the replicas' ages in `coterie engine`. Needs `drain` and `groups`. */
export const reads = defineFeature({
  name: "reads",
  config: readsSections,
  rules: async () => (await import("./core/rules.ts")).readsRules,
  layer: async (config): Promise<Layer.Layer<never, AgentFailed, Groups | Runtime>> =>
    config.reads.enabled ? (await import("./layer.ts")).readsLayer(config) : (await import("./offLayer.ts")).offLayer
})
