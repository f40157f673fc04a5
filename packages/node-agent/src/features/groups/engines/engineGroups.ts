/** The drivers of the engines that `backend` or `backends` name. */
import { combineGroups, type ConsensusGroups } from "@coterie/election"
import type { Layer } from "effect"

import type { AgentFailed } from "../../../AgentFailed.ts"
import type { RuntimeConfig } from "../../../config/runtimeConfig.ts"
import { enginesOf } from "../../../config/sections/backendSchema.ts"
import type { ClusterServices } from "../../../runtime/cluster/startCluster.ts"
import type { Engines } from "../../../runtime/engines/Engines.ts"

/** The groups of all engines, or undefined when none has any. With several engines, ids of groups begin with the engine's name. */
export const engineGroups = (
  config: Pick<RuntimeConfig, "backend" | "backends">,
  kinds: Engines["Service"]
): Layer.Layer<ConsensusGroups, AgentFailed, ClusterServices> | undefined => {
  const drivers = enginesOf(config).flatMap(({ engine, path }) => {
    const driver = kinds[engine.kind]?.groups?.(engine, path.join("."))
    return driver === undefined ? [] : [[engine.name ?? engine.kind, driver] as const]
  })
  return drivers.length > 1 ? combineGroups(Object.fromEntries(drivers)) : drivers[0]?.[1]
}
