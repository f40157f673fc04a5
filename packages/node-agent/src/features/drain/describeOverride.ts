/** What an operator decided, in a sentence. */
import type { Decision } from "@coterie/rebalancer"
import { DateTime } from "effect"

import { groupOfPin, nameOfPin } from "./core/pins.ts"

/** Such as "n2 is drained, as ann@127.0.0.1 decided: new disk". */
export const describeDecision = (decision: Decision): string => {
  const { by, reason } = decision
  return `${outcomeOf(decision)}${by === undefined ? "" : `, as ${by} decided`}${reason === undefined ? "" : `: ${reason}`}`
}

const outcomeOf = (decision: Decision): string => {
  switch (decision._tag) {
    case "drain":
      return `${decision.node} is drained`
    case "drainServers":
      return decision.servers.length === 0
        ? `the drain of ${decision.node} has no slots left to move`
        : `the drain of ${decision.node} now covers ${decision.servers.length === 1 ? "1 server" : `${decision.servers.length} servers`}`
    case "undrain":
      return `${decision.node} takes work again`
    case "pin": {
      const group = groupOfPin(decision)
      if (group !== undefined) return `${decision.node} is to lead group ${group}`
      return `${nameOfPin(decision)} is pinned to ${decision.node}`
    }
    case "unpin": {
      const group = groupOfPin(decision)
      if (group !== undefined) return `group ${group} may be led from anywhere`
      return `${nameOfPin(decision)} is pinned no more`
    }
    case "pause":
      return `nothing moves by itself until ${DateTime.formatIso(DateTime.makeUnsafe(decision.untilMillis))}`
    case "resume":
      return "the pause is over"
  }
}
