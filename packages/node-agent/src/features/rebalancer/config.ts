/** The keys of `rebalancer` that do not concern slots. */
import { durationBetween, oneOf, Switch, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

/** The feature `slots` shares `interval` and `mode`. */
export const rebalancerKeys = {
  interval: withDefault(durationBetween("100ms", "1h"), "30s", "Time between two evaluations of the load."),
  enabled: withDefault(
    Switch,
    false,
    "Rebalance the shards that a feature of your custom agent provides. A Valkey Cluster needs no such switch."
  ),
  mode: withDefault(
    oneOf("advise", "act"),
    "advise",
    "`advise` plans which slots or shards should move; `act` moves them. Only the agents' leader acts, so give every agent the same mode."
  )
}

/** A configuration with these keys. */
export type RebalancerConfig = ConfigWith<{ readonly rebalancer: typeof rebalancerKeys }>
