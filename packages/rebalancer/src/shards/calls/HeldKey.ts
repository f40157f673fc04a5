/** Which key the running handler holds. A call to that key would wait for the handler that makes it, so it is refused. */
import { Context } from "effect"

/** A key whose calls run one at a time. */
export interface HeldKey {
  /** Name of the shards. */
  readonly name: string
  readonly key: string
  /** False once the handler has ended: a timer that it left behind may call the key. */
  readonly isHeld: boolean
}

/** For effects. Async functions have `runningHandler`. */
export const HeldKey = Context.Reference<HeldKey | undefined>("@coterie/rebalancer/calls/HeldKey", {
  defaultValue: () => undefined
})
