/** The constraints that operators and the node's lifecycle put on an agent. */
import { Schema } from "effect"

/**
 * What is asked of this node's agent: `normal`; `paused`, to move nothing; `draining`, to give all leadership away and take none, which
 * `nearestPeer` does not heed.
 */
export const LocalityStance = Schema.Literals(["normal", "paused", "draining"])
/** What is asked of this node's agent. */
export type LocalityStance = typeof LocalityStance.Type
