/**
 * One attempt to have a call handled by one process, and its reply. A call makes a further attempt only after the reply
 * `Retry`.
 *
 * The path of a call uses callbacks, not fibers: at 100,000 calls a second, each fiber and each race shows in the
 * profile.
 */
import type { NodeId } from "@coterie/membership"

import type { Label } from "../core/label.ts"
import type { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { Channel } from "./Channel.ts"
import type { CallerSpan } from "./spans.ts"
import type { Encoded } from "./values.ts"

/** A call on its way to the process that is thought to own its shard. */
export interface Attempt {
  /** Name of the shards. */
  readonly name: string
  readonly shard: number
  readonly key: string
  readonly from: NodeId
  readonly question: Encoded
  /** How long the owner may wait for the shard's work to offer a handler, in ms. */
  readonly waitMillis: number
  /** How long the caller waits for the reply, in ms. Known only in the caller's process. */
  readonly timeoutMillis?: number
  /** Set if a handler or a `run` made the call. */
  readonly label?: Label | undefined
  readonly span?: CallerSpan | undefined
  /** Set for a stream or a connection. */
  readonly channel?: Channel | undefined
}

/** Why there is no response. */
export interface NoAnswer {
  /**
   * `Retry` and `NotRun`: the handler did not run and will not; after `Retry` another attempt may succeed. `Unknown`:
   * it may have run.
   */
  readonly _tag: "Retry" | "NotRun" | "Unknown"
  readonly code: NonNullable<ShardCallFailed["code"]>
  readonly detail: string
  /** Set at the caller, if its connection to the owner has broken. */
  readonly isAbrupt?: true
}

/** What became of an attempt. */
export type Reply = { readonly _tag: "Answered" | "Threw"; readonly value: Encoded } | NoAnswer

/** Gives an attempt up; no reply follows. Returns true when it is certain that the handler did not run and will not. */
export type Withdraw = () => boolean

/** Makes an attempt. `onReply` is called at most once, possibly before this returns. */
export type Send = (attempt: Attempt, onReply: (reply: Reply) => void) => Withdraw

/** The reply of a process where the shard does not run. */
export const notMine: NoAnswer = { _tag: "Retry", code: "noOwner", detail: "no process owned the shard" }

/** The reply when the shard leaves while a handler runs. */
export const ownerLost: NoAnswer = {
  _tag: "Unknown",
  code: "ownerLost",
  detail: "the shard left its owner during the call"
}

/**
 * The reply to a stream or a connection for an owner that cannot carry it. The shard may move on, as in a rolling
 * upgrade.
 */
export const noChannels: NoAnswer = {
  _tag: "Retry",
  code: "unsupported",
  detail: "its owner takes no streams or connections: it runs on Bun, Deno, or a transport without streams"
}

/** The reply to an attempt that had not been sent when its shard got another owner. */
export const ownerChanged: NoAnswer = { _tag: "Retry", code: "unreachable", detail: "its former owner was not reached" }

/** Gives `ownerChanged` to the attempts that wait to be sent, and are stale: their shard is no longer at that owner. */
export type Recall = (isStale: (attempt: Attempt, owner: NodeId) => boolean) => void

/** Replies at once, without running anything. */
export const refuse = (onReply: (reply: Reply) => void, reply: NoAnswer): Withdraw => {
  onReply(reply)
  return () => true
}
