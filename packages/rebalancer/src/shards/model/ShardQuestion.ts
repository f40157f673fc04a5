/** The request that a call or a subscription sends to the owner of a key. */
import type { NodeId } from "@coterie/membership"
import type { TimeInput } from "@coterie/membership/internal/options"
import type { Schema } from "effect"

/** A request as its caller sent it. */
export interface ShardQuestion<Question = Schema.Json> {
  /** The key that led to this shard. */
  readonly key: string
  /** What the caller passed. */
  readonly question: Question
  /** The name of the calling process. */
  readonly from: NodeId
}

/** A subscription as the owner's generator gets it. When the shard moves, the next owner gets it again. */
export interface ShardSubscription<Question = Schema.Json, Item = Schema.Json> extends ShardQuestion<Question> {
  /** The last item that the reader took from an earlier owner, or `undefined` if it took none. */
  readonly last: Item | undefined
  /**
   * Declares that the stream continues without a gap, so `onReopen` is not called. Call it before the first item, with
   * the position at which a new stream starts. Returns the position at which this subscription first started.
   */
  readonly resume: <Position>(start: Position) => Position
}

/** How to subscribe to a key. `OnReopen` is a function for `runShards`, and an effect for a kind. */
export interface ShardStreamOptions<OnReopen> {
  /** How long each opening may wait for an owner. Without it, the first waits 5 s, and each reopening 1 min. */
  readonly timeout?: TimeInput | undefined
  /**
   * Runs before the first item from each later owner, unless the generator calls `resume`. Reload there what you may
   * have missed.
   */
  readonly onReopen?: OnReopen | undefined
}
