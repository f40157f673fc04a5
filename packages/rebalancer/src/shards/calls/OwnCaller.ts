/** How the work of `runShards` and `testShards` reaches the shards of its own name. */
import { Context, Effect } from "effect"

import type { Caller } from "./callOwner.ts"

/** Waits for the caller, which is made after the work that uses it. */
export const OwnCaller = Context.Reference<Effect.Effect<Caller>>("@coterie/rebalancer/calls/OwnCaller", {
  defaultValue: () => Effect.die(new Error("this host of shards makes no calls"))
})
