/**
 * Keeps the leaders of an engine's groups where writes are fast.
 *
 * Only the agent beside a group's leader makes decisions for that group. It requests handovers and nothing else, and
 * cannot change the engine's members. If the driver has `inspect`, it passes over replicas that lag or are damaged.
 */
import type { ConsensusError, ConsensusGroups, EngineReading, GroupStatus } from "@coterie/election"
import { checkOptions, refuseUnknown } from "@coterie/membership/internal/options"
import { Context, type Duration, Effect, Equal, Layer, type Stream } from "effect"

import type { LatencyMatrix } from "./latency/core/latencyMatrix.ts"
import type { ProbeTarget, RttProbe } from "./latency/probes/RttProbe.ts"
import {
  type AdjustableOption,
  LocalityOptions,
  type LocalityOptionsInput,
  type PolicyName
} from "./LocalityOptions.ts"
import type { PlanNode } from "./placement/core/policy/assumptions.ts"
import type { QuorumView } from "./placement/core/policy/QuorumView.ts"
import type { GroupExplanation, NotDecided } from "./placement/GroupExplanation.ts"
import type { AssumptionInvalid, GroupPlanReport } from "./placement/LocalityPlan.ts"
import type { LocalityStance } from "./placement/LocalityStance.ts"
import type { PlacementDecision } from "./placement/PlacementDecision.ts"
import { makeReconciler } from "./placement/reconcile.ts"

/** What the application knows, and the agents cannot tell each other. */
export interface LocalityInputs {
  /**
   * Replicas that are given no leadership, each by its id or its address, even if no agent runs beside them. It is read
   * before each round and before each transfer. To move leadership off this agent's own replica, use `setStance`.
   * Default: none.
   */
  readonly draining?: Effect.Effect<ReadonlySet<string>>
  /**
   * Runs before each transfer. If it fails, or takes longer than `evaluationTimeout`, the transfer is put off and uses
   * none of the group's attempts. Default: no check.
   */
  readonly checkTransfer?: (group: string, target: string) => Effect.Effect<unknown, ConsensusError>
  /**
   * A recent inspection of the group with `readsData`, if your program takes one anyway. A replica that it shows as
   * damaged is given no leadership. Default: the inspection before each transfer also reads the data.
   */
  readonly dataReading?: (group: string) => Effect.Effect<EngineReading | undefined>
  /**
   * Names a replica's machine. Replicas on one machine share their probes, which saves most of them if each group has
   * its own ports. Whether a replica responds is still checked for each one. Default: each address is probed.
   */
  readonly machineOf?: (replica: ProbeTarget) => string | undefined
}

/** Moves each group's leader to the best place, and explains its decisions. */
export class LeaderLocality extends Context.Service<
  LeaderLocality,
  {
    /** The options in force, every default filled in. */
    readonly options: LocalityOptions
    /**
     * Decisions from now on. A reader that falls more than `options.history` decisions behind loses the oldest, and
     * never blocks a pass.
     */
    readonly decisions: Stream.Stream<PlacementDecision>
    /** The last `options.history` decisions, newest last. */
    readonly recent: Effect.Effect<ReadonlyArray<PlacementDecision>>
    /** The newest decision about each group that the engine still has. */
    readonly latest: Effect.Effect<ReadonlyMap<string, PlacementDecision>>
    /**
     * The round trips in ms that each group's newest decision used, by group and then by voter. Empty if nothing was
     * measured.
     */
    readonly rows: Effect.Effect<ReadonlyMap<string, ReadonlyMap<string, number>>>
    /**
     * All round trips that this node has measured or received, keyed by the replica's address, or by its id if it has
     * none. Empty under `nearestPeer`.
     */
    readonly matrix: Effect.Effect<LatencyMatrix>
    /** The input of `quorumLatency` at the last evaluation of each group that is led here, for what-if questions. */
    readonly views: Effect.Effect<ReadonlyMap<string, QuorumView>>
    /**
     * The expected write latency in ms with each voter as the leader, from the current round trips. Use it for a group
     * that no pass has evaluated under its present leader. A voter that depends on an unmeasured link is left out.
     * Undefined under `nearestPeer`, which measures too little.
     */
    scores(status: GroupStatus): Effect.Effect<Readonly<Record<string, number>> | undefined>
    /**
     * Explains the newest decision about the group: numbers, rule, and what stands in the way. Fails with `NotDecided`
     * before the first one.
     */
    explain(group: string): Effect.Effect<GroupExplanation, NotDecided>
    /**
     * A what-if plan: each group that is led here, before and after assumptions such as `n3 down`, `zone b +80ms` and
     * `n1-n2 120ms`, sorted by name. `nodes` assigns node names and zones to replicas; any other replica counts as a
     * node with the replica's name. Empty under `nearestPeer`, which measures too little. Fails with
     * `AssumptionInvalid`, which says where a text is wrong.
     */
    plan(
      assumptions: ReadonlyArray<string>,
      nodes?: ReadonlyArray<PlanNode>
    ): Effect.Effect<ReadonlyArray<GroupPlanReport>, AssumptionInvalid>
    /**
     * Runs one pass now, and returns a decision for each group. It first waits for a pass in progress. The pass
     * continues if the caller is interrupted. Empty if the engine cannot list its groups, which is counted in
     * `locality_loop_errors_total`.
     */
    readonly evaluateNow: Effect.Effect<ReadonlyArray<PlacementDecision>>
    /**
     * Changes this agent's stance, such as `draining`, with immediate effect: a transfer that has not started is
     * evaluated again. Peers learn of `draining` over `RowExchange`.
     */
    setStance(stance: LocalityStance): Effect.Effect<void>
    /**
     * Sets the preferred leader of each group, for instance so that no node leads too many. It replaces the earlier
     * preferences, and groups that are left out go where they are fastest.
     *
     * With `quorumLatency`, a leader moves to its preferred replica as soon as the guards allow, provided that a write
     * there costs at most `maxDetour` more than at the best replica. Other policies ignore preferences. Groups in
     * `pinned` are pinned by an operator: every policy honours them, whatever a write costs.
     */
    wantLeaders(
      wanted: ReadonlyMap<string, string>,
      maxDetour: Duration.Input,
      pinned?: ReadonlySet<string>
    ): Effect.Effect<void>
    /**
     * Changes these options at once, and keeps measurements, cooldowns and a transfer that has begun. A transfer that
     * has not begun is judged again. Options that are left out keep their values. An invalid option is a defect
     * (`OptionInvalid`).
     */
    reconfigure(options: Pick<LocalityOptionsInput, AdjustableOption>): Effect.Effect<void>
    /** Forgets the group's attempts, back-offs and cooldown on this node, and so ends `frozen`. */
    forgetAttempts(group: string): Effect.Effect<void>
  }
>()("@coterie/locality/LeaderLocality") {
  /**
   * Runs the reconciler until its scope closes. An invalid option is a defect (`OptionInvalid`).
   *
   * @example
   *   import type { ConsensusGroups } from "@coterie/election"
   *   import { EngineProbe, HeartbeatRowExchange, LeaderLocality } from "@coterie/locality"
   *   import { Layer } from "effect"
   *
   *   // The exchange of round trips also needs a membership layer.
   *   export const placeLeaders = (driver: Layer.Layer<ConsensusGroups>) =>
   *     LeaderLocality.layer({ policy: "quorumLatency", mode: "act" }).pipe(
   *       Layer.provide([EngineProbe.layer, HeartbeatRowExchange.layer]),
   *       Layer.provide(driver)
   *     )
   */
  static readonly layer = (
    options: LocalityOptionsInput = {},
    inputs: LocalityInputs = {}
  ): Layer.Layer<LeaderLocality, never, ConsensusGroups | RttProbe> =>
    Layer.effect(
      LeaderLocality,
      Effect.gen(function* () {
        yield* refuseUnknown("LeaderLocality", ["draining", "checkTransfer", "dataReading", "machineOf"], inputs)
        const {
          checkTransfer = () => Effect.void,
          dataReading,
          draining = Effect.succeed(new Set<string>()),
          machineOf = () => undefined
        } = inputs
        const checked = yield* checkOptions("LeaderLocality", LocalityOptions, options)
        yield* warnOfUnusedOptions(checked)
        return yield* makeReconciler(checked, { checkTransfer, dataReading, draining, machineOf })
      })
    )
}

/** Options, each with the policies that use it. */
const optionsByPolicy: ReadonlyArray<readonly [ReadonlyArray<PolicyName>, ReadonlyArray<keyof LocalityOptions>]> = [
  [["nearestPeer"], ["rttThreshold"]],
  [["staticPreference"], ["preference"]],
  [
    ["quorumLatency"],
    ["payback", "minGain", "minGainRatio", "quorumShare", "minRounds", "allowEstimated", "allowUntargeted"]
  ],
  [
    ["quorumLatency", "staticPreference"],
    ["persistenceRounds", "persistence", "settle", "attemptsPerDay", "evacuationInterval", "strictAllReachable"]
  ]
]

/**
 * Warns of options that the chosen policy ignores. An option with its default value causes no warning, because callers
 * may pass options that are filled in already.
 */
const warnOfUnusedOptions = Effect.fnUntraced(function* (options: LocalityOptions) {
  const defaults = LocalityOptions.make({})
  for (const [policies, names] of optionsByPolicy) {
    const changed = names.filter((name) => !Equal.equals(options[name], defaults[name]))
    if (changed.length > 0 && !policies.includes(options.policy))
      yield* Effect.logWarning(
        `LeaderLocality: the policy ${options.policy} ignores ${changed.join(", ")}; set policy to ${policies.join(" or ")}`
      )
  }
  if (options.policy === "staticPreference" && options.preference.length === 0)
    yield* Effect.logWarning("LeaderLocality: the policy staticPreference prefers no replica; set preference")
})
