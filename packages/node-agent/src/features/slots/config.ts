/** The keys of a Valkey backend, and those of `rebalancer` that concern slots. */
import type { Schema } from "effect"

import {
  durationBetween,
  issueAt,
  name,
  oneOf,
  optional,
  percentUpTo,
  Switch,
  withDefault
} from "../../config/configValues.ts"
import type { ConfigWith, RuntimeConfig } from "../../config/runtimeConfig.ts"
import { type EngineAt, enginesOf } from "../../config/sections/backendSchema.ts"
import type { ValkeyConfig } from "../../engines/valkey/config.ts"
import { rebalancerKeys } from "../rebalancer/config.ts"

const keys = {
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
  backpressureCpu: withDefault(
    percentUpTo(100),
    "80%",
    "Valkey Cluster: no slots move to a primary whose main thread is busier than this."
  ),
  enableSlotStats: optional(
    Switch,
    "Valkey Cluster: enable per-slot load statistics on every server where they are off. Needs the ACL permission `+config|set`. Default: true with `mode: act`."
  )
}

const primariesKeys = {
  mode: withDefault(
    oneOf("advise", "act"),
    "advise",
    "Valkey and Redis: `advise` names the failovers that would place the primaries better; with `act` the elected agent starts them."
  ),
  cooldown: withDefault(
    durationBetween("1s", "7d"),
    "1m",
    "Time that the agents wait after any failover before they start another. A replica must also have been running for this long before they promote it."
  ),
  preferredZone: optional(
    name(256),
    "The zone that should hold the primaries, as long as that does not make their spread over hosts and zones less even."
  )
}

/** The keys of `rebalancer` that concern slots, and the section `primaries`. */
export const slotsSections = { rebalancer: keys, primaries: primariesKeys }

/** A reload may change all of them. */
export const slotsReloadable: ReadonlyArray<string> = Object.entries(slotsSections).flatMap(
  ([section, within]) => Object.keys(within).map((key) => `${section}.${key}`)
)

/** A configuration with these keys. */
export type SlotsConfig = ConfigWith<typeof slotsSections>

/** A configured Valkey Cluster. */
export type ValkeyEngine = EngineAt<ValkeyConfig>

const valkeyEngines = (config: Pick<RuntimeConfig, "backend" | "backends">) =>
  enginesOf(config).filter((at): at is ValkeyEngine => at.engine.kind === "valkey")

/** The Valkey Cluster that `backend` or `backends` name; undefined when there is none. */
export const valkeyEngine = (config: Pick<RuntimeConfig, "backend" | "backends">): ValkeyEngine | undefined =>
  valkeyEngines(config)[0]

/** Refuses a second Valkey Cluster, and a second engine with primaries. */
export const oneValkey = (config: RuntimeConfig): ReadonlyArray<Schema.FilterIssue> =>
  enginesOf(config)
    .filter(({ engine }) => engine.kind === "valkey" || engine.kind === "sentinel")
    .slice(1)
    .map(({ engine, path }) =>
      issueAt(
        path,
        engine.kind === "valkey" && valkeyEngines(config).length > 1
          ? "is a second Valkey Cluster; an agent balances only one"
          : "is a second Valkey or Redis; an agent places the primaries of only one"
      )
    )
