/** Describes an operator's override in a sentence. */
import type { Decision } from "@coterie/rebalancer"
import { DateTime } from "effect"

import { nameOfPin } from "./core/pins.ts"

/** Such as "ann@127.0.0.1 drained n2: new disk". */
export const describeDecision = (decision: Decision): string => {
  const { by, reason } = decision
  return `${by === undefined ? "" : `${by} `}${actionOf(decision)}${reason === undefined ? "" : `: ${reason}`}`
}

const actionOf = (decision: Decision): string => {
  switch (decision._tag) {
    case "drain":
      return `drained ${decision.node}`
    case "drainServers":
      return decision.servers.length === 0
        ? `updated the drain of ${decision.node}, which has no slots left to move`
        : `updated the drain of ${decision.node}, which now covers ${decision.servers.length === 1 ? "1 server" : `${decision.servers.length} servers`}`
    case "undrain":
      return `undrained ${decision.node}`
    case "pin":
      return `pinned ${nameOfPin(decision)} to ${decision.node}`
    case "unpin":
      return `unpinned ${nameOfPin(decision)}`
    case "pause":
      return `paused automatic moves until ${DateTime.formatIso(DateTime.makeUnsafe(decision.untilMillis))}`
    case "resume":
      return "resumed automatic moves"
  }
}
