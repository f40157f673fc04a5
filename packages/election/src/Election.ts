/**
 * The election port: which node of our own cluster leads, and how long work may rely on that.
 *
 * Run a leader's work with `whileLeader`. The work starts when this node becomes the leader, and is interrupted when it
 * loses leadership.
 */
import type { NodeId } from "@coterie/membership"
import { Context, type Duration, type Effect, Schema, type Scope, type Stream } from "effect"

import type { LeaderLease, LeadershipLost, StopRecord } from "./leadership/LeaderLease.ts"
import type { LeadershipExplanation } from "./leadership/LeadershipExplanation.ts"
import type { ShardCounts } from "./leadership/ShardCounts.ts"

/** What one node believes about leadership at one moment. */
export interface Leadership {
  /** The leader, or undefined if none is known. */
  readonly leader: NodeId | undefined
  /**
   * Increases with every new leader. The built-in strategies never go below the time of day, except on etcd. It is a
   * fencing token only if the strategy says so.
   */
  readonly term: number
}

/** How many members this node sees alive, and how many it needs. */
export interface Quorum {
  readonly alive: number
  readonly needed: number
  readonly present: boolean
}

/** Only the leader can do this, and this node does not lead. */
export class NotLeading extends Schema.TaggedError<NotLeading>()("NotLeading", {
  node: Schema.String,
  leader: Schema.UndefinedOr(Schema.String)
}) {
  override get message(): string {
    return `${this.node} does not lead; the leader is ${this.leader ?? "unknown"}`
  }
}

/** Leadership was not handed to the requested member. This node is still the leader. */
export class TransferRefused extends Schema.TaggedError<TransferRefused>()("TransferRefused", {
  node: Schema.String,
  /** The member that should have become the leader. */
  to: Schema.String,
  /**
   * `handingOver`: a handover to another member is in progress. `otherConfig`: the member has a different list of
   * voters or lease. `unsupported`: the strategy cannot choose its next leader.
   */
  reason: Schema.Literals([
    "unknownMember",
    "alreadyLeads",
    "notAlive",
    "noQuorum",
    "handingOver",
    "otherConfig",
    "unsupported"
  ]),
  /** What is wrong and how to fix it, as readable text. */
  detail: Schema.String
}) {
  override get message(): string {
    return `${this.node} does not hand leadership to ${this.to}: ${this.detail}`
  }
}

/** Elects one leader among the nodes of a cluster. */
export class Election extends Context.Service<
  Election,
  {
    /** This node's id. */
    readonly self: NodeId
    /** The current leader and term. */
    readonly leadership: Effect.Effect<Leadership>
    /** Whether this node leads, decided at the moment of the call. */
    readonly isLeader: Effect.Effect<boolean>
    /** The current quorum. */
    readonly quorum: Effect.Effect<Quorum>
    /** The current leadership, then every change; a slow reader sees the latest only. */
    readonly changes: Stream.Stream<Leadership>
    /**
     * Like `changes`, but another node counts as the leader only once this node has seen it take or renew the lease in
     * this node's own store. A copied store would name the leader of another cluster. Undefined if the strategy has no
     * store.
     */
    readonly confirmedChanges?: Stream.Stream<Leadership> | undefined
    /** If this node leads, renews its lease early, so that a new node can confirm it. Undefined without a store. */
    readonly renewNow?: Effect.Effect<void> | undefined
    /**
     * Waits until this node leads, runs the effect in its own scope with a `LeaderLease`, and returns its result.
     *
     * If the node loses leadership or resigns first, the effect is interrupted, its finalizers run, and the call fails
     * with `LeadershipLost`. Call it again to campaign again. If the effect fails, the call fails with that error and
     * the node remains the leader; `campaign` would resign and retry later.
     */
    whileLeader<A, E, R>(
      effect: Effect.Effect<A, E, R>
    ): Effect.Effect<A, E | LeadershipLost, Exclude<Exclude<R, LeaderLease>, Scope.Scope>>
    /**
     * Gives up leadership, and does not take it back while another member can lead. Running `whileLeader` effects are
     * interrupted first, and leadership is released only after their finalizers have finished. Fails with `NotLeading`
     * if this node is not the leader.
     */
    readonly resign: Effect.Effect<void, NotLeading>
    /**
     * Resigns in favour of one member, and returns once this node has stepped down. If that member does not take over,
     * another may: watch `changes`. Fails with `TransferRefused`, and keeps leading, if the member cannot lead or the
     * strategy cannot choose its next leader. Fails with `NotLeading` if this node is not the leader.
     */
    transfer(to: NodeId): Effect.Effect<void, NotLeading | TransferRefused>
    /** Whether terms are fencing tokens, so that work under `whileLeader` has a `LeaderLease.token`. */
    readonly termsFence: boolean
    /**
     * The longest time without a leader after the leader dies, provided that a majority is in contact. Undefined if the
     * strategy cannot tell.
     */
    readonly failOver?: Duration.Duration | undefined
    /**
     * Whether terms keep increasing after all nodes were stopped. If so, an election without a record has had no
     * leader. Undefined counts as false. A strategy checks this node's own storage, so all nodes must use the same
     * kind.
     */
    readonly survivesRestarts?: boolean | undefined
    /**
     * Whether the election keeps all its state on this machine, as in a SQLite file or on the disk of the only voter.
     * Undefined counts as false.
     */
    readonly isLocal?: boolean | undefined
    /** Where kinds of shards store their numbers. Without it, a wrong number is refused only while other processes run. */
    readonly shardCounts?: ShardCounts | undefined
    /** Lets shards start without a wait after all voters have stopped in order. Undefined on a node without a vote. */
    readonly stopRecord?: StopRecord | undefined
    /**
     * Returns once this node has stored a vote. A voter without one must not count as ready: a rollout would go on to
     * the next voter, until none remembers the earlier leaders. Undefined on a node without a vote.
     */
    readonly untilVoted?: Effect.Effect<void> | undefined
    /**
     * After `true`, this node leads only if no other member can, until it passes `false`. A draining node uses this. A
     * leader first hands over, as it would to a smaller id. Without this method, the strategy decides how long a node
     * stays out after `resign`.
     */
    standAside?(aside: boolean): Effect.Effect<void>
    /** Who leads and why, and why every other member does not, as this node sees it now. */
    readonly explain: Effect.Effect<LeadershipExplanation>
    /**
     * While this node is waiting for a lease to expire, a sentence that says whose lease it is and when it expires.
     * Undefined if the strategy has no store.
     */
    readonly explainWait?: Effect.Effect<string | undefined> | undefined
  }
>()("@coterie/election/Election") {}
