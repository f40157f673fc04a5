/** Places the primaries of an engine that promotes replicas, and fails them over on request. */
import type { Layer } from "effect"

import { sentinel } from "../../engines/sentinel/engine.ts"
import { oneValkey } from "../../engines/valkey/config.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Turns } from "../drain/Turns.ts"
import type { Workloads } from "../drain/Workloads.ts"
import type { Groups } from "../groups/Groups.ts"
import { primariesKeys } from "./config.ts"

/** Adds the engine `sentinel` and the keys of `primaries`. Needs `drain` and `groups`. The feature `slots` includes it. */
export const primaries = defineFeature({
  name: "primaries",
  config: { primaries: primariesKeys },
  reloadable: Object.keys(primariesKeys).map((key) => `primaries.${key}`),
  check: oneValkey,
  engines: { sentinel },
  rules: async () => (await import("./core/rules.ts")).primariesRules,
  layer: async (config): Promise<Layer.Layer<never, never, Groups | Overrides | Runtime | Turns | Workloads>> =>
    (await import("./layer.ts")).primariesLayer(config)
})
