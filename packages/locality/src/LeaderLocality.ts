/**
 * Keeps the leadership of an engine's groups where writes are fast.
 *
 * Only the agent beside a group's leader decides about that group. It asks for handovers and nothing else: the engine's membership is
 * out of its reach.
 */
import type { ConsensusGroups, GroupStatus } from "@coterie/election"
import { checkOptions } from "@coterie/membership/options"
import { Context, type Duration, Effect, Layer, type Stream } from "effect"

import type { PlanNode } from "./core/assumptions.ts"
import type { LatencyMatrix } from "./core/latencyMatrix.ts"
import type { QuorumView } from "./core/QuorumView.ts"
import type { GroupExplanation, NotDecided } from "./GroupExplanation.ts"
import { type AdjustableOption, LocalityOptions, type LocalityOptionsInput } from "./LocalityOptions.ts"
import type { AssumptionInvalid, GroupPlanReport } from "./LocalityPlan.ts"
import type { LocalityStance } from "./LocalityStance.ts"
import type { PlacementDecision } from "./PlacementDecision.ts"
import { makeReconciler } from "./reconciler/reconcile.ts"
import type { RttProbe } from "./RttProbe.ts"

/** What the application knows, and the agents cannot tell each other. */
export interface LocalityInputs {
  /**
   * Replicas that are given no leadership, each by its id or its address, even if no agent runs beside them. It is read before each round and
   * before each transfer. To move leadership off this agent's own replica, use `setStance`. Default: none.
   */
  readonly draining?: Effect.Effect<ReadonlySet<string>>
}

/** The reconciler of leadership and what it decided. */
export class LeaderLocality extends Context.Service<
  LeaderLocality,
  {
    /** The options in force, every default filled in. */
    readonly options: LocalityOptions
    /** Decisions from now on; a reader that is slower than `options.history` decisions loses the oldest and never blocks a pass. */
    readonly decisions: Stream.Stream<PlacementDecision>
    /** The last `options.history` decisions, newest last. */
    readonly recent: Effect.Effect<ReadonlyArray<PlacementDecision>>
    /** The newest decision about each group that the engine still has. */
    readonly latest: Effect.Effect<ReadonlyMap<string, PlacementDecision>>
    /** The row in ms that each group's newest decision saw: by group, then by voter; empty where nothing was measured. */
    readonly rows: Effect.Effect<ReadonlyMap<string, ReadonlyMap<string, number>>>
    /** Every row that this node knows, measured or heard, by place: a replica's address, or its id where it has none. Empty under `nearestPeer`. */
    readonly matrix: Effect.Effect<LatencyMatrix>
    /** What the last look at each group that is led here saw: the input of `quorumLatency`, for questions of what would be if. */
    readonly views: Effect.Effect<ReadonlyMap<string, QuorumView>>
    /**
     * Expected ms of a write with each voter as leader, from the round trips known now: for a group that no pass has judged under its present
     * leader. A voter that depends on an unmeasured link is left out. Undefined under `nearestPeer`, which measures too little.
     */
    scores?(status: GroupStatus): Effect.Effect<Readonly<Record<string, number>> | undefined>
    /** Explains the newest decision about the group: numbers, rule, and what stands in the way. Fails with `NotDecided` before the first one. */
    explain(group: string): Effect.Effect<GroupExplanation, NotDecided>
    /**
     * A what-if plan: each group that is led here, before and after assumptions such as `n3 down`, `zone b +80ms` and `n1-n2 120ms`, sorted
     * by name. `nodes` gives names and zones to replicas; every other replica is a node of its own name. Empty under `nearestPeer`, which
     * measures too little. Fails with `AssumptionInvalid`, which says where a text is wrong.
     */
    plan(
      assumptions: ReadonlyArray<string>,
      nodes?: ReadonlyArray<PlanNode>
    ): Effect.Effect<ReadonlyArray<GroupPlanReport>, AssumptionInvalid>
    /**
     * Makes one pass now and returns a decision for each group. Waits for a pass that is under way; the pass goes on when the caller is
     * interrupted. Empty when the engine cannot list its groups (counted in `locality_loop_errors_total`).
     */
    readonly evaluateNow: Effect.Effect<ReadonlyArray<PlacementDecision>>
    /** Changes what is asked of this agent, at once: a transfer that has not begun is judged again. Peers learn of `draining` over `RowExchange`. */
    setStance(stance: LocalityStance): Effect.Effect<void>
    /**
     * Says from which replica each group should be led, for instance so that no node leads too many. It replaces what was said before; groups that are
     * left out go where they are fastest. With `quorumLatency` a leader goes there as soon as the guards allow, while a write costs at most
     * `maxDetour` more than at the group's best place; other policies ignore it. Groups in `pinned` are an operator's pins: every policy leads them
     * from there, whatever a write costs.
     */
    wantLeaders?(
      wanted: ReadonlyMap<string, string>,
      maxDetour: Duration.Input,
      pinned?: ReadonlySet<string>
    ): Effect.Effect<void>
    /**
     * Changes these options at once, and keeps measurements, cooldowns and a transfer that has begun. A transfer that has not begun is judged
     * again. Options that are left out keep their values. A wrong option is a defect, `OptionInvalid`.
     */
    reconfigure?(options: Pick<LocalityOptionsInput, AdjustableOption>): Effect.Effect<void>
    /** Forgets the group's attempts, back-offs and cooldown on this node, and so ends `frozen`. */
    forgetAttempts(group: string): Effect.Effect<void>
  }
>()("@coterie/locality/LeaderLocality") {
  /** Runs the reconciler until its scope closes. A wrong option is a defect, `OptionInvalid`. */
  static readonly layer = (
    options: LocalityOptionsInput = {},
    { draining = Effect.succeed(new Set()) }: LocalityInputs = {}
  ): Layer.Layer<LeaderLocality, never, ConsensusGroups | RttProbe> =>
    Layer.effect(
      LeaderLocality,
      Effect.flatMap(checkOptions("LeaderLocality", LocalityOptions, options), (checked) =>
        makeReconciler(checked, draining)
      )
    )
}
