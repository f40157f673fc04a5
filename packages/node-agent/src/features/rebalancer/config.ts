/** The keys of `rebalancer` that do not concern slots. */
import { durationBetween, Switch, withDefault } from "../../config/configValues.ts"

/** The feature `slots` shares `interval`. */
export const rebalancerKeys = {
  interval: withDefault(durationBetween("100ms", "1h"), "30s", "Time between two evaluations of the load."),
  enabled: withDefault(
    Switch,
    false,
    "Run the rebalancer with the parts that your program gives in `rebalancing`. A Valkey Cluster needs no such switch."
  )
}
