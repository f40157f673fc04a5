/** The keys of `decommission`. */
import { Switch, withDefault } from "../../config/configValues.ts"

export const decommissionSections = {
  decommission: {
    enabled: withDefault(
      Switch,
      false,
      "Allow `coterie decommission` and `replace`, which change the engines' members, and `recover-quorum`. Set it on every agent. If you turn it off, a running operation waits."
    ),
    moveVotes: withDefault(
      Switch,
      true,
      "Give the vote of an agent that has been dead, or unable to write, for `replicas.replaceAfter` to a spare agent. Needs `enabled`, `replicas.host` and `replicas.mode: act`."
    )
  }
}

/** What an operator is told while the feature is switched off. */
export const switchedOff =
  "the agents may not change members; set decommission.enabled: true on every agent, and run coterie reload for each"
