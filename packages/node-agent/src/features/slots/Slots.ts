/** The running connection to the Valkey Cluster beside this agent, with the plans and moves of its slots. */
import { Context, type Effect } from "effect"

import type { ClusterUnreachable, Precheck, ValkeyCluster, ValkeyFailover } from "../../engines/valkey/driver/valkey.ts"
import type { Marks } from "../../engines/valkey/health/core/clusterTable.ts"
import type { Shard, Topology } from "../../engines/valkey/health/core/topology.ts"
import type { Balancer, BalanceSettings } from "../rebalancer/Balancer.ts"
import type { SlotPlans } from "./balance/slotPlans.ts"
import type { SlotProblems } from "./balance/slotProblems.ts"
import type { SlotWaits } from "./balance/slotWaits.ts"
import type { Drains } from "./core/shardDrains.ts"
import type { ServerWatch } from "./watchServers.ts"

/** Provided only with a backend of kind `valkey`. */
export class Slots extends Context.Service<
  Slots,
  Pick<Balancer, "apply" | "runs"> & {
    readonly settings: () => BalanceSettings
    readonly cluster: ValkeyCluster["Service"]
    /** The servers and the agents now. */
    readonly topology: Effect.Effect<Topology, ClusterUnreachable>
    readonly servers: ServerWatch
    readonly failover: ValkeyFailover["Service"]
    readonly plans: SlotPlans
    readonly problems: SlotProblems
    readonly waits: SlotWaits
    /** What the agents and the operators' drains add to these shards. */
    readonly marksOf: (shards: ReadonlyArray<Shard>) => Effect.Effect<Marks>
    /** Says why the shard cannot give its slots away in addition to those that are draining, or returns `undefined`. */
    readonly drainRefusal: (shard: string, drains: Drains) => Effect.Effect<string | undefined, ClusterUnreachable>
    /** Everything that would keep the shard's slots from moving, including permissions and versions. */
    readonly checkDrain: (shard: string, drains: Drains) => Effect.Effect<Precheck | undefined, ClusterUnreachable>
  }
>()("@coterie/node-agent/engines/valkey/slots/Slots") {}
