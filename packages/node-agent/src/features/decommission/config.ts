/** The keys of `decommission`. */
import { Switch, withDefault } from "../../config/configValues.ts"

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
