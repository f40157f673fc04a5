/** Who asked for what a handler does. */
import { Context } from "effect"

/** Says who asked for a change, and why. */
export interface Caller {
  /** The name that the caller gave and the address it came from, such as `alice@127.0.0.1`. */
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
