/** The constraints that operators and the node's lifecycle put on an agent. */
import { Schema } from "effect"

/**
 * Says whether this node's agent places leaders, is paused or is draining. `normal`: place leaders. `paused`: move
 * nothing. `draining`: give all leadership away and accept none; `nearestPeer` ignores this.
 */
export const LocalityStance = Schema.Literals(["normal", "paused", "draining"])
/** What is asked of this node's agent. */
export type LocalityStance = typeof LocalityStance.Type
