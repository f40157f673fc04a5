/** The keys of `rebalancer` that concern slots. A reload may change all of them. */
import { durationBetween, optional, percentUpTo, Switch, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"
import { rebalancerKeys } from "../rebalancer/config.ts"

export const slotsKeys = {
  interval: rebalancerKeys.interval,
  mode: rebalancerKeys.mode,
  pauseMax: withDefault(
    durationBetween("10ms", "10s"),
    "150ms",
    "Valkey Cluster: longest time for which a primary may hold back writes while it hands slots over."
  ),
  memoryReserve: withDefault(
    percentUpTo(90),
    "10%",
    "Valkey Cluster: the part of a primary's `maxmemory` that no move may fill."
  ),
  acceptEvictions: withDefault(
    Switch,
    false,
    "Valkey Cluster: for caches that always run at `maxmemory`. A primary with an eviction policy takes slots without having room, and evicts keys for them. With a `volatile-*` policy, set it only if all keys expire."
  ),
  backpressureCpu: rebalancerKeys.backpressureCpu,
  enableSlotStats: optional(
    Switch,
    "Valkey Cluster: enable per-slot load statistics on every server where they are off. Needs the ACL permission `+config|set`. Default: true with `mode: act`."
  )
}

export type SlotsConfig = ConfigWith<{ readonly rebalancer: typeof slotsKeys }>
