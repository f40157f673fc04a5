/**
 * Which shard or handler makes a call. A leaving shard needs to know, to take the calls that its own handlers may
 * depend on (`host/core/reasonToTake.ts`).
 */
import { Context } from "effect"

import type { Label } from "../core/label.ts"

/** A call that a shard is waiting for. */
export interface OwnCall {
  readonly label: Label
  /** Call it when the call has ended. */
  readonly end: () => void
}

/** The `run` of a shard, or one of its handlers. */
export interface CallOrigin {
  readonly beginCall: () => OwnCall
}

/** One handler. */
export interface HandlerOrigin extends CallOrigin {
  readonly hasEnded: boolean
}

/** Undefined outside of shards. */
export const CallOrigin = Context.Reference<CallOrigin | undefined>("@coterie/rebalancer/calls/CallOrigin", {
  defaultValue: () => undefined
})
