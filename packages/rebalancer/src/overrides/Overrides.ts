/**
 * The port to operators' overrides: drained nodes, pinned shards, and a pause in balancing. The package also exports it
 * as `Overrides`.
 *
 * A confirmed decision holds until it is revoked, across restarts and crashes. An unconfirmed decision takes effect
 * soon or never.
 */
import { NodeId } from "@coterie/membership"
import { Clock, Context, Duration, Effect, Layer, Schema, SchemaTransformation, Stream, SubscriptionRef } from "effect"

import { decide, nothingDecided } from "./core/decided.ts"

const Pinned = { space: Schema.NonEmptyString.check(Schema.isMaxLength(64)), shard: Schema.Natural }

/** Who decides, and why, as far as they say so. */
const Asked = {
  by: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(128))),
  reason: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(256)))
}

/** Ids of an engine's servers. */
const Servers = Schema.Array(NodeId)

/** One decision, with who made it and why. Every decision is idempotent. */
export const Decision = Schema.TaggedUnion({
  drain: { node: NodeId, servers: Schema.optionalKey(Servers), ...Asked },
  /** Replaces the servers of a drain. Changes nothing unless the node is drained, so it cannot undo an `undrain`. */
  drainServers: { node: NodeId, servers: Servers, ...Asked },
  undrain: { node: NodeId, ...Asked },
  pin: { ...Pinned, node: NodeId, ...Asked },
  unpin: { ...Pinned, ...Asked },
  pause: { untilMillis: Schema.Natural, ...Asked },
  resume: Asked
})
/** One decision, with who made it and why. Every decision is idempotent. */
export type Decision = typeof Decision.Type

/** Decisions that are made together, in this order. */
export interface DecisionBatch {
  readonly decisions: ReadonlyArray<Decision>
  /** The version of `Decided` against which they were checked. At any other version the batch is refused. */
  readonly expectedVersion: number
}

const Recorded = Schema.Struct({ atMillis: Schema.Natural, decision: Decision })
const isRecorded = Schema.is(Recorded)

/** Leaves out what only a later release can decide: during an upgrade the rest must be read all the same. */
const Record = Schema.Array(Schema.Json).pipe(
  Schema.decodeTo(
    Schema.Array(Recorded),
    SchemaTransformation.transform<ReadonlyArray<typeof Recorded.Type>, ReadonlyArray<Schema.Json>>({
      decode: (entries) => entries.filter(isRecorded),
      encode: (entries) => entries
    })
  )
)

/** All decisions of operators that are still in force. Times are ms since 1970. */
export const Decided = Schema.Struct({
  /** The number of decisions that have changed something so far. */
  version: Schema.Natural,
  /** Nodes whose work must move to other nodes, and that get no new work. */
  drained: Schema.Array(NodeId),
  /** For drained nodes, the servers that may take over the node's data in a failover; the drain then continues there. */
  drainedServers: Schema.optionalKey(Schema.Array(Schema.Struct({ node: NodeId, servers: Servers }))),
  /** Shards that must run on a given node. */
  pins: Schema.Array(Schema.Struct({ ...Pinned, node: NodeId })),
  /**
   * Balancing is paused; null if it is not. The time is only for display, because it comes from the clock of the node
   * that requested the pause.
   */
  paused: Schema.NullOr(Schema.Struct({ untilMillis: Schema.Natural })),
  /** The latest decisions that changed something, newest last. */
  record: Record
})
/** All decisions of operators that are still in force. Times are ms since 1970. */
export type Decided = typeof Decided.Type

/** The decisions cannot be read now, or a decision was not confirmed in time and may still take effect. Try again. */
export class DecisionsUnavailable extends Schema.TaggedError<DecisionsUnavailable>()("DecisionsUnavailable", {
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

/** A decision was refused, and nothing has changed. Retrying it would fail again. */
export class DecisionRefused extends Schema.TaggedError<DecisionRefused>()("DecisionRefused", {
  detail: Schema.String,
  /** The current version, if a batch was refused because it expected another. */
  currentVersion: Schema.optionalKey(Schema.Natural)
}) {
  override get message(): string {
    return this.detail
  }
}

/** Holds the operators' decisions, which are the same on every node. An expired pause is not shown. */
export class Overrides extends Context.Service<
  Overrides,
  {
    /** The current decisions. */
    readonly read: Effect.Effect<Decided, DecisionsUnavailable>
    /** Makes a decision, and returns all decisions once it is confirmed. */
    decide(decision: Decision): Effect.Effect<Decided, DecisionsUnavailable | DecisionRefused>
    /**
     * Like `decide`, in one write: all of the batch takes effect or none of it, also after `DecisionsUnavailable`.
     * Absent where that is impossible.
     */
    decideAll?(batch: DecisionBatch): Effect.Effect<Decided, DecisionsUnavailable | DecisionRefused>
    /**
     * The decisions that this node knows, then every change; a slow reader may see only the latest. After a start, the
     * stream waits until this node has received them.
     */
    readonly changes: Stream.Stream<Decided>
    /** As `changes`, but empty at version 0 instead of waiting. Absent where `changes` never waits. */
    readonly localChanges?: Stream.Stream<Decided>
    /**
     * Each decision that changed something since this service started, as far as the record keeps them; absent where
     * that is not known.
     */
    readonly decisionsMade?: Stream.Stream<Decision>
    /**
     * Replaces the stored intent of a long operation with the result of `next`, and returns it once it is confirmed;
     * null means none. It works only on the leader, and the intent is not published to other nodes. Absent if the layer
     * stores no intents.
     */
    changeIntent?(
      name: string,
      next: (intent: Schema.Json) => Schema.Json
    ): Effect.Effect<Schema.Json, DecisionsUnavailable | DecisionRefused>
  }
>()("@coterie/rebalancer/Decisions") {
  /** In-memory decisions that are lost when the process ends, for tests and for a single node. */
  static readonly layerMemory: Layer.Layer<Overrides> = Layer.effect(
    Overrides,
    Effect.map(SubscriptionRef.make<Decided>(nothingDecided), (decided) => ({
      read: Effect.flatMap(SubscriptionRef.get(decided), endPause),
      decide: (decision) =>
        Effect.flatMap(Clock.currentTimeMillis, (now) =>
          SubscriptionRef.updateAndGet(decided, (before) => decide(before, decision, now))
        ),
      decideAll: (batch) => SubscriptionRef.updateAndGetEffect(decided, (before) => applyBatch(before, batch)),
      changes: endPauses(SubscriptionRef.changes(decided))
    }))
  )
}

/**
 * What is decided after the batch. The version rises with each decision that changes something, because readers count
 * the record by it.
 */
export const applyBatch = (
  decided: Decided,
  { decisions, expectedVersion }: DecisionBatch
): Effect.Effect<Decided, DecisionRefused> =>
  decided.version === expectedVersion
    ? Effect.map(Clock.currentTimeMillis, (now) =>
        decisions.reduce((before: Decided, decision) => decide(before, decision, now), decided)
      )
    : Effect.fail(
        new DecisionRefused({
          detail: `the decisions are at version ${decided.version}, not ${expectedVersion}`,
          currentVersion: decided.version
        })
      )

/** The same without a pause that is over. */
const endPause = (decided: Decided): Effect.Effect<Decided> =>
  Effect.map(Clock.currentTimeMillis, (now) =>
    decided.paused !== null && decided.paused.untilMillis <= now ? { ...decided, paused: null } : decided
  )

/** The same, and once more when a pause ends. */
const endPauses = (changes: Stream.Stream<Decided>): Stream.Stream<Decided> =>
  Stream.switchMap(changes, (decided) =>
    Stream.fromEffect(endPause(decided)).pipe(
      Stream.flatMap((now) =>
        now.paused === null
          ? Stream.succeed(now)
          : Stream.concat(Stream.succeed(now), Stream.fromEffect(afterPause(now, now.paused.untilMillis)))
      )
    )
  )

/** Looks again after waking, as a timer may ring a moment before its time. */
const afterPause = (decided: Decided, untilMillis: number): Effect.Effect<Decided> =>
  Effect.flatMap(Clock.currentTimeMillis, (now) =>
    now >= untilMillis
      ? Effect.succeed({ ...decided, paused: null })
      : Effect.andThen(Effect.sleep(Duration.millis(untilMillis - now)), afterPause(decided, untilMillis))
  )
