/**
 * The port that stores the one thing that an acceptor of a leased quorum must never forget: the highest epoch that it
 * has promised.
 *
 * A node that lost it could vote twice in one epoch, so `save` returns only once the promise would survive a power cut.
 */
import { Context, Effect, Layer, Ref, Schema } from "effect"

import type { ShardCounts } from "../../leadership/ShardCounts.ts"
import type { VotedUnder } from "./core/votedUnder.ts"

/** The promise could not be read or written; without it the node must not vote. */
export class PromiseStoreFailed extends Schema.TaggedError<PromiseStoreFailed>()("PromiseStoreFailed", {
  operation: Schema.Literals(["load", "save"]),
  location: Schema.String,
  cause: Schema.Defect()
}) {
  override get message(): string {
    return `could not ${this.operation} the promised epoch at ${this.location}: ${String(this.cause)}`
  }
}

/** Stores the epoch that one node has promised in one election. */
export class PromiseStore extends Context.Service<
  PromiseStore,
  {
    /**
     * The highest saved epoch, or 0 if none was ever saved. A damaged store fails, because returning 0 would allow a
     * second vote.
     */
    readonly load: Effect.Effect<number, PromiseStoreFailed>
    /** Saves an epoch, unless the saved one is higher. A store with `loadVoted` saves `voted` in the same step. */
    save(promised: number, voted?: VotedUnder): Effect.Effect<void, PromiseStoreFailed>
    /**
     * The settings that were saved last, if any. Without it, a node neither refuses an unsafe list of voters nor waits
     * out a longer lease.
     */
    readonly loadVoted?: Effect.Effect<VotedUnder | undefined, PromiseStoreFailed>
    /** Whether the promise is still there after a restart. Default false. */
    readonly survivesRestarts?: boolean
    /** Where this node's kinds of shards store their numbers. Without it, they are forgotten when all nodes stop. */
    readonly shardCounts?: ShardCounts
  }
>()("@coterie/election/PromiseStore") {
  /** For tests and demos only. The promise is lost when the process ends. */
  static readonly layerMemory: Layer.Layer<PromiseStore> = Layer.effect(
    PromiseStore,
    Effect.map(Ref.make(0), (ref) => ({
      load: Ref.get(ref),
      save: (promised) => Ref.update(ref, (saved) => Math.max(saved, promised))
    }))
  )
}

export const PromisedEpoch = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))

export const StoredHolders = Schema.Struct({
  epoch: PromisedEpoch,
  number: Schema.Natural,
  text: Schema.optionalKey(Schema.String)
})

export const StoredSettings = Schema.Struct({
  voters: Schema.Array(Schema.String),
  leaseMillis: Schema.Finite,
  listVersion: Schema.Int,
  lastingMillis: Schema.optional(Schema.Finite),
  waitMillis: Schema.optional(Schema.Finite),
  proof: Schema.optional(Schema.String),
  hasReleased: Schema.optional(Schema.Boolean),
  holders: Schema.optional(StoredHolders),
  stoppedRuns: Schema.optional(Schema.Array(Schema.String))
})
