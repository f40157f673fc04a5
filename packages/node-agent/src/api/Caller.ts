/** Who asked for what a handler does. */
import { Context } from "effect"

/** Says who asked for a change, and why. */
export interface Caller {
  /** The token's name and the caller's address, as in `alice@10.0.0.7`, or else `127.0.0.1 (claims to be alice)`. */
  readonly who: string
  /** What `--reason` said. */
  readonly reason?: string | undefined
  /** The node whose agent received the request and forwarded it to this one. */
  readonly via?: string | undefined
}

/** Tells who sent the request that is being handled. */
export const Caller: Context.Reference<Caller> = Context.Reference("@coterie/node-agent/api/Caller", {
  defaultValue: (): Caller => ({ who: "this agent" })
})
