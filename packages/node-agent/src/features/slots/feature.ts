/** Balances the slots of a Valkey or Redis Cluster. */
import { Effect, type Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { sentinel } from "../../engines/sentinel/engine.ts"
import { valkeyKind } from "../../engines/valkey/engine.ts"
import { defineFeature, type Runtime } from "../../Feature.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Workloads } from "../drain/Workloads.ts"
import type { Groups } from "../groups/Groups.ts"
import { rebalanceCommand } from "../rebalancer/commands.ts"
import { rebalancerStatus } from "../rebalancer/status.ts"
import { pinSlotCommand, unpinSlotCommand, whyNodeCommand, whySlotCommand } from "./commands.ts"
import { oneValkey, slotsReloadable, slotsSections, valkeyEngine } from "./config.ts"
import { valkeyStatus } from "./status.ts"

const valkey = valkeyKind((cluster) =>
  Effect.flatMap(
    Effect.promise(() => import("./measureSlots.ts")),
    ({ measureSlots }) => measureSlots(cluster)
  )
)

/** The engines `valkey` and `sentinel`, and `coterie rebalance`, `why shard`, `why node` and `pin slot`. Needs `drain` and `groups`. Shares the key `rebalancer.interval` and its line of the status with `rebalancer`. */
export const slots = defineFeature({
  name: "slots",
  config: slotsSections,
  reloadable: slotsReloadable,
  check: oneValkey,
  engines: { valkey, sentinel },
  commands: [rebalanceCommand],
  subcommands: { why: [whySlotCommand, whyNodeCommand], pin: [pinSlotCommand], unpin: [unpinSlotCommand] },
  status: [valkeyStatus, rebalancerStatus],
  tables: async () => (await import("./tables.ts")).slotsTables,
  layer: async (
    config
  ): Promise<Layer.Layer<never, AgentFailed, Groups | Overrides | Runtime | Workloads>> => {
    const engine = valkeyEngine(config)
    return engine === undefined
      ? (await import("./offLayer.ts")).offLayer(config)
      : (await import("./layer.ts")).slotsLayer(engine, config)
  }
})
