/** The drivers of the engines that `backend` or `backends` name. */
import { combineGroups, ConsensusGroups } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import type { AgentFailed } from "../../../AgentFailed.ts"
import type { RuntimeConfig } from "../../../config/runtimeConfig.ts"
import { enginesOf } from "../../../config/sections/backendSchema.ts"
import type { ClusterServices } from "../../../runtime/cluster/startCluster.ts"
import type { Engines } from "../../../runtime/engines/Engines.ts"
import { engineAt, followLogin } from "../../../runtime/engines/followLogin.ts"
import { newestDriver } from "./newestDriver.ts"

/** The groups of all engines, or undefined when none has any. With several engines, ids of groups begin with the engine's name. */
export const engineGroups = (
  config: RuntimeConfig,
  kinds: Engines["Service"]
): Layer.Layer<ConsensusGroups, AgentFailed, ClusterServices> | undefined => {
  const drivers = enginesOf(config).flatMap(({ engine, path }) => {
    const kind = kinds[engine.kind]
    const layerOf = kind?.groups?.bind(kind)
    if (layerOf === undefined) return []
    const key = path.join(".")
    if (kind?.reloadable === undefined) return [[engine.name ?? engine.kind, layerOf(engine, key)] as const]
    const following = followLogin(config, key, (now) =>
      Effect.map(Layer.build(layerOf(engineAt(now, path), key)), Context.get(ConsensusGroups))
    )
    const driver = Layer.effect(ConsensusGroups, Effect.map(following, newestDriver))
    return [[engine.name ?? engine.kind, driver] as const]
  })
  return drivers.length > 1 ? combineGroups(Object.fromEntries(drivers)) : drivers[0]?.[1]
}
