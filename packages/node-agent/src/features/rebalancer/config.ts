/** The keys of `rebalancer` that do not concern slots. */
import { durationBetween, oneOf, optional, percentUpTo, Switch, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

/** The feature `slots` shares all but `enabled`. */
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
  ),
  backpressureCpu: optional(
    percentUpTo(100),
    "Valkey Cluster: no slots move to a primary whose main thread is busier than this. Your own shards: while a node's CPU in the snapshot exceeds this, shards move only to empty a node. Default 80%."
  )
}

/** A configuration with these keys. */
export type RebalancerConfig = ConfigWith<{ readonly rebalancer: typeof rebalancerKeys }>

/** The options of the library's `Rebalancer` that these keys set. */
export const sweepOptions = ({ backpressureCpu, interval }: RebalancerConfig["rebalancer"]) => ({
  interval,
  ...(backpressureCpu === undefined ? {} : { backpressureCpu })
})
