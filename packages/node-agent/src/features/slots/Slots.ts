/** The slots of the Valkey Cluster beside this agent. */
import { Context } from "effect"

import type { SlotBalance } from "./SlotBalance.ts"

/** Plans and moves slots. Provided only with a backend of kind `valkey`. */
export class Slots extends Context.Service<Slots, SlotBalance>()(
  "@coterie/node-agent/features/slots/Slots"
) {}
