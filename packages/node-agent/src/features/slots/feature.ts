/**
 * Balances the slots of a Valkey or Redis Cluster. What only that engine needs is in its own directory, and loads only
 * with it.
 */
import { Effect, Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { sentinel } from "../../engines/sentinel/engine.ts"
import { oneValkey, valkeyEngine } from "../../engines/valkey/config.ts"
import { valkeyKind } from "../../engines/valkey/engine.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Turns } from "../drain/Turns.ts"
import type { Workloads } from "../drain/Workloads.ts"
import type { Groups } from "../groups/Groups.ts"
import { primariesKeys } from "../primaries/config.ts"
import { primaries } from "../primaries/feature.ts"
import { rebalanceCommand } from "../rebalancer/commands.ts"
import { rebalancerStatus } from "../rebalancer/status.ts"
import { pinSlotCommand, unpinSlotCommand, whyNodeCommand, whySlotCommand } from "./commands.ts"
import { slotsKeys } from "./config.ts"
import { valkeyStatus } from "./status.ts"

const valkey = valkeyKind({
  measureSlots: (cluster) =>
    Effect.flatMap(
      Effect.promise(() => import("./measureSlots.ts")),
      ({ measureSlots }) => measureSlots(cluster)
    ),
  openPrimaries: (host) =>
    Effect.flatMap(
      Effect.promise(() => import("./primaries/clusterPrimaries.ts")),
      ({ clusterPrimaries }) => clusterPrimaries(host)
    )
})

type Started = Layer.Layer<never, AgentFailed, Groups | Overrides | Runtime | Turns | Workloads>

/**
 * Adds the engine `valkey`, and `coterie rebalance`, `why shard`, `why node` and `pin slot`. Includes the feature
 * `primaries`, with the engine `sentinel`. Needs `drain` and `groups`. Shares the key `rebalancer.interval` and its
 * line of the status with `rebalancer`.
 */
export const slots = defineFeature({
  name: "slots",
  config: { rebalancer: slotsKeys, primaries: primariesKeys },
  reloadable: [...Object.keys(slotsKeys).map((key) => `rebalancer.${key}`), ...(primaries.reloadable ?? [])],
  check: oneValkey,
  engines: { valkey, sentinel },
  commands: [rebalanceCommand],
  subcommands: { why: [whySlotCommand, whyNodeCommand], pin: [pinSlotCommand], unpin: [unpinSlotCommand] },
  status: [valkeyStatus, rebalancerStatus],
  tables: async () => (await import("./tables.ts")).slotsTables,
  rules: async () => [
    ...(await import("./core/rules.ts")).slotRules,
    ...(await import("../primaries/core/rules.ts")).primariesRules
  ],
  layer: async (config): Promise<Started> => {
    const engine = valkeyEngine(config)
    const own: Started =
      engine === undefined
        ? (await import("./offLayer.ts")).offLayer
        : (await import("./layer.ts")).slotsLayer(engine, config)
    return Layer.provideMerge((await import("../primaries/layer.ts")).primariesLayer(config), own)
  }
})
