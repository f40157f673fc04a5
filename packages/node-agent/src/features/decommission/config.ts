/** The keys of `decommission`. */
import { Switch, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"
import type { slotsSections } from "../slots/config.ts"

/** The feature's section. */
export const decommissionSections = {
  decommission: {
    enabled: withDefault(
      Switch,
      false,
      "Allow `coterie decommission` and `replace`, which change the engines' members. Set it on every agent."
    )
  }
}

/** A configuration with this section, and with the keys of `slots` if the agent has that feature. */
export type DecommissionConfig = ConfigWith<typeof decommissionSections> &
  Partial<Pick<ConfigWith<typeof slotsSections>, "rebalancer">>
