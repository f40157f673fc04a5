/**
 * The one service that knows what is drained, pinned and paused. Features ask it, and not the replicated document or
 * the members' labels.
 */
import type { Decided, Overrides as StoredOverrides } from "@coterie/rebalancer"
import { Context, type Duration, type Effect, type Stream } from "effect"

/** Holds the operators' overrides for the whole cluster: drains, pins and pauses. */
export class Overrides extends Context.Service<
  Overrides,
  {
    /** This node's copy. Makes no call. */
    readonly current: Effect.Effect<Decided>
    /** The leader's copy, which has every confirmed change. Falls back to `current` after the timeout, by default 1 s. */
    latest(timeout?: Duration.Input): Effect.Effect<Decided>
    /** `current`, then each change. Empty where the agents keep no overrides. */
    readonly changes: Stream.Stream<Decided>
    /** Nodes that are drained, and live members that say they are draining, as they do before they stop. */
    readonly drainingNodes: Effect.Effect<ReadonlySet<string>>
    /**
     * The draining nodes, for a request that may follow a drain or an undrain at once: asks the leader. If `blocks`
     * holds only because of a member's own report, waits up to 8 s, because that member may not have heard of its
     * undrain yet.
     */
    confirmDraining(blocks: (draining: ReadonlySet<string>) => boolean): Effect.Effect<ReadonlySet<string>>
    /** The replicated document, to pass to a library or to change; undefined where the agents keep no overrides. */
    readonly decisions: StoredOverrides["Service"] | undefined
    /** The same, or a failure that says why there is none and what to do. */
    readonly required: Effect.Effect<StoredOverrides["Service"], string>
  }
>()("@coterie/node-agent/features/drain/Overrides") {}
