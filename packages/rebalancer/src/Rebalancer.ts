/**
 * The rebalancer port. Each sweep compares the nodes' loads, and moves the leaders of shards from hot nodes to cold ones.
 *
 * Run it on only one node of a cluster, or every move is dispatched several times: `election.whileLeader(rebalancer.run())`. If `Decisions`
 * is provided, it starts no move to a drained node, during a pause only moves that empty a node, and none while it cannot read the decisions.
 */
import { checkOptions } from "@coterie/membership/options"
import { Context, DateTime, Duration, Effect, Latch, Layer, Option, PubSub, Semaphore, Stream } from "effect"

import type { LoadPlan } from "./compat/nodedb/core/loadPlan.ts"
import { decideSweep, type SweepInputs } from "./compat/nodedb/decideSweep.ts"
import { Decisions } from "./overrides/Decisions.ts"
import { Planner } from "./Planner.ts"
import type { DecidedPlan } from "./planner/core/explain.ts"
import { mustBeEmptied } from "./planner/core/snapshot.ts"
import { decidePlacement, type PlacementInputs } from "./sweep/decidePlacement.ts"
import { makeDispatches } from "./sweep/dispatchMoves.ts"
import type { MigrationDispatcher, PlannedMove } from "./sweep/MigrationDispatcher.ts"
import { countNoMove, loopMetrics } from "./sweep/rebalancerMetrics.ts"
import { RebalancerOptions, type RebalancerOptionsInput } from "./sweep/RebalancerOptions.ts"
import { runSweepLoop } from "./sweep/runSweepLoop.ts"
import {
  explainSkip,
  type SweepAction,
  type SweepDecision,
  type SweepTrigger
} from "./sweep/SweepDecision.ts"
import type { SweepOutcome } from "./sweep/sweepSteps.ts"

/** Moves shards from hot nodes to cold ones, and reports what it decided. */
export class Rebalancer extends Context.Service<
  Rebalancer,
  {
    /** The options in force, every default filled in. */
    readonly options: RebalancerOptions
    /** Runs a sweep now, after any sweep in progress, and returns its decision. It does not wait for the moves. */
    readonly sweepOnce: Effect.Effect<SweepDecision>
    /** Asks the running loop to sweep as soon as possible. Kicks that arrive before that sweep starts are merged. Never waits. */
    readonly kick: Effect.Effect<void>
    /**
     * Sweeps at every interval and after kicks, until the signal completes or fails. A sweep in progress is finished first. Without a
     * signal, it runs until it is interrupted, as when leadership is lost; that also interrupts the moves in progress. A second `run` waits
     * for the first to end.
     */
    run(shutdown?: Effect.Effect<unknown, unknown>): Effect.Effect<void>
    /** The last plan over a control store, or undefined until a sweep has made one. */
    readonly lastPlan: Effect.Effect<LoadPlan | undefined>
    /** The last plan of any planner, with its snapshot. Undefined until a sweep has made one. */
    readonly lastDecided?: Effect.Effect<DecidedPlan | undefined>
    /** The last `options.history` decisions, newest last. */
    readonly recent: Effect.Effect<ReadonlyArray<SweepDecision>>
    /** Decisions from now on. A reader that falls more than `options.history` decisions behind loses the oldest, and never blocks a sweep. */
    readonly decisions: Stream.Stream<SweepDecision>
  }
>()("@coterie/rebalancer/Rebalancer") {
  /**
   * A rebalancer over a control store, with the rules of `nodedbCompat`. It is idle until you call `run` or `sweepOnce`. An invalid option
   * is a defect (`OptionInvalid`): decode untrusted options with `RebalancerOptions`.
   */
  static readonly layer = (
    options: RebalancerOptionsInput = {}
  ): Layer.Layer<Rebalancer, never, SweepInputs | MigrationDispatcher> =>
    Layer.unwrap(
      Effect.map(checked(options), (decoded) =>
        Layer.effect(
          Rebalancer,
          makeRebalancer(decoded, () => decideSweep(decoded))
        ).pipe(Layer.provide(Planner.layerNodedbCompat(decoded)))
      )
    )

  /**
   * A rebalancer over any placement and with any planner; the planner also limits how much a sweep moves. It is idle until you call `run`
   * or `sweepOnce`. `backpressureCpu`, `maxMovesTotal` and `maxMovesPerGroup` default to `Infinity` here. `weights` and
   * `imbalanceThresholdPercent` apply only to `nodedbCompat`, and cause a warning.
   */
  static readonly layerPlacement = (
    options: RebalancerOptionsInput = {}
  ): Layer.Layer<Rebalancer, never, PlacementInputs | MigrationDispatcher> =>
    Layer.effect(
      Rebalancer,
      Effect.flatMap(placementOptions(options), (decoded) =>
        makeRebalancer(decoded, (underWay) => decidePlacement(decoded, underWay))
      )
    )

  /** Runs the loop until the scope ends. */
  static readonly layerRun: Layer.Layer<never, never, Rebalancer> = Layer.effectDiscard(
    Effect.flatMap(Rebalancer, (rebalancer) => Effect.forkScoped(rebalancer.run()))
  )
}

const checked = (options: RebalancerOptionsInput) => checkOptions("Rebalancer", RebalancerOptions, options)

const placementOptions = Effect.fnUntraced(function* (given: RebalancerOptionsInput) {
  const decoded = yield* checked(given)
  const ignored = (["imbalanceThresholdPercent", "weights"] as const).filter(
    (name) => given[name] !== undefined
  )
  if (ignored.length > 0)
    yield* Effect.logWarning(
      `Rebalancer.layerPlacement ignores ${ignored.join(" and ")}; set start and settle of Planner.layer instead`
    )
  // The schema's defaults are those of `nodedbCompat`, and would slow a planner that has limits of its own.
  const { backpressureCpu = Infinity, maxMovesPerGroup = Infinity, maxMovesTotal = Infinity } = given
  return { ...decoded, backpressureCpu, maxMovesPerGroup, maxMovesTotal }
})

const makeRebalancer = Effect.fnUntraced(function* <R>(
  options: RebalancerOptions,
  decide: (underWay: ReadonlyArray<PlannedMove>) => Effect.Effect<SweepOutcome, never, R>
) {
  const services = yield* Effect.context<R>()
  const dispatches = yield* makeDispatches(options.maxMovesPending)
  const decisions = Option.getOrUndefined(yield* Effect.serviceOption(Decisions))
  const published = yield* PubSub.sliding<SweepDecision>(options.history)
  const sweeping = yield* Semaphore.make(1)
  const running = yield* Semaphore.make(1)
  const kicked = yield* Latch.make(false)
  let sweeps = 0
  let lastPlan: LoadPlan | undefined
  let lastDecided: DecidedPlan | undefined
  let recent: ReadonlyArray<SweepDecision> = []
  yield* loopMetrics.register

  const sweep = Effect.fn("Rebalancer.sweep")(function* (trigger: SweepTrigger) {
    const at = DateTime.formatIso(yield* DateTime.now)
    const [took, outcome] = yield* Effect.timed(decide(dispatches.pending())).pipe(Effect.provide(services))
    const action = yield* stillWanted(outcome, decisions, options)
    const { decided, plan } = outcome
    if (action._tag === "Dispatched") yield* dispatches.start(action.moves)
    yield* loopMetrics.completed(took)
    sweeps += 1
    lastPlan = plan ?? lastPlan
    lastDecided = decided ?? lastDecided
    const decision = { sweep: sweeps, trigger, at, tookMillis: Duration.toMillis(took), action }
    recent = [...recent, decision].slice(-options.history)
    yield* PubSub.publish(published, decision)
    yield* report(action)
    return decision
  }, Semaphore.withPermit(sweeping))

  return Rebalancer.of({
    options,
    sweepOnce: sweep("call"),
    kick: Effect.asVoid(kicked.open),
    run: Effect.fn("Rebalancer.run")(
      (shutdown = Effect.never) => runSweepLoop({ interval: options.interval, kicked, shutdown, sweep }),
      Effect.onInterrupt(() => dispatches.interrupt),
      Semaphore.withPermit(running)
    ),
    lastPlan: Effect.sync(() => lastPlan),
    lastDecided: Effect.sync(() => lastDecided),
    recent: Effect.sync(() => recent),
    decisions: Stream.fromPubSub(published)
  })
})

/**
 * Reading and planning take time, so operators' decisions are read last, right before the moves start. This node's copy would not do: it is
 * empty for a moment after a restart.
 */
const stillWanted = Effect.fnUntraced(function* (
  { action, decided }: SweepOutcome,
  decisions: Decisions["Service"] | undefined,
  { readTimeout }: RebalancerOptions
): Effect.fn.Return<SweepAction> {
  if (action._tag === "Skipped" || decisions === undefined) return action
  const read = yield* Effect.option(Effect.timeout(decisions.read, readTimeout))
  if (Option.isNone(read))
    return {
      _tag: "Skipped",
      reason: { _tag: "metricsUnavailable", detail: "the drains and pauses cannot be read" }
    }
  const { drained, paused } = read.value
  const leaving = new Set(
    decided?.snapshot.nodes.flatMap(({ condition, id }) => (mustBeEmptied(condition) ? [id] : []))
  )
  const moves = action.moves.filter(
    ({ source, target }) =>
      !drained.includes(target) && (paused === null || leaving.has(source) || drained.includes(source))
  )
  const detail = paused === null ? "operators drained the targets of all moves" : "operators paused the moves"
  return moves.length > 0
    ? { ...action, moves }
    : { _tag: "Skipped", reason: { _tag: "nothingToMove", detail } }
})

const report = (action: SweepAction) =>
  action._tag === "Dispatched"
    ? Effect.logInfo("The sweep dispatched moves").pipe(Effect.annotateLogs({ moves: action.moves.length }))
    : Effect.andThen(
        countNoMove(action.reason._tag),
        Effect.logDebug("The sweep moved nothing").pipe(
          Effect.annotateLogs({ reason: action.reason._tag, detail: explainSkip(action.reason) })
        )
      )
