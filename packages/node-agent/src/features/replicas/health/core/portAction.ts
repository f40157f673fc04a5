/** Decides when a group's port is open on this node. */
import type { GroupPort } from "@coterie/rebalancer"

import { type ClientRules, takesClients } from "../../model/core/replicaHealth.ts"
import type { ReplicaHealth } from "../../model/responses.ts"

interface PortFacts extends ClientRules {
  readonly health: ReplicaHealth
  /** The coordinator is about to remove the replica. */
  readonly isLeaving: boolean
  /** For how much longer it may be defragmenting. */
  readonly busyMillis: number
  /** The port is closed, and the replica has just shown that it can serve. */
  readonly isReady: boolean
}

/**
 * The agent keeps renewing a closure for a state that passes, so that a dead agent leaves no port closed. This outlasts
 * its restart.
 */
const renewedMillis = 20_000

export const portAction = (facts: PortFacts): Pick<GroupPort, "action" | "reopenAfterMillis"> => {
  const { busyMillis, health, isLeaving, isReady } = facts
  if (isLeaving) return { action: "drain" }
  if (health.state === "isolated") return { action: "drain", reopenAfterMillis: renewedMillis }
  // The forwarder follows the process itself, and knows of its end and its return before the next poll does.
  if (health.state !== "down" && !takesClients(health, facts)) return { action: "drain" }
  if (busyMillis > 0) return { action: "drain", reopenAfterMillis: busyMillis }
  return { action: isReady ? "open" : "keep" }
}
