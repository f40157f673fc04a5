/**
 * The rebalancer port. Each sweep compares the nodes' loads, and moves shards from hot nodes to cold ones.
 *
 * Run it on only one node of a cluster, or every move is dispatched several times: `campaign(rebalancer.run())`. If
 * `Overrides` is provided, it empties drained nodes. During a pause it starts only moves that empty a node, and none
 * while it cannot read the overrides.
 */
import { reportDefect } from "@coterie/membership/internal/keepRunning"
import { checkOptions, OptionInvalid } from "@coterie/membership/internal/options"
import {
  Cause,
  Context,
  DateTime,
  Duration,
  Effect,
  FiberHandle,
  Latch,
  Layer,
  PubSub,
  Semaphore,
  Stream
} from "effect"

import type { DecidedPlan } from "./planner/core/explain/explain.ts"
import { PlannerOptions } from "./planner/PlannerOptions.ts"
import { decidePlacement, type PlacementInputs } from "./sweep/decidePlacement.ts"
import { makeDispatches } from "./sweep/dispatchMoves.ts"
import type { MigrationDispatcher } from "./sweep/MigrationDispatcher.ts"
import { countNoMove, loopMetrics } from "./sweep/rebalancerMetrics.ts"
import { RebalancerOptions, type RebalancerOptionsInput } from "./sweep/RebalancerOptions.ts"
import { runSweepLoop } from "./sweep/runSweepLoop.ts"
import { stillWanted } from "./sweep/stillWanted.ts"
import { explainSkip, type SweepAction, type SweepDecision, type SweepTrigger } from "./sweep/SweepDecision.ts"
import { skip, type SweepOutcome, truncateDetail } from "./sweep/sweepSteps.ts"

/** Moves shards from hot nodes to cold ones, and reports what it decided. */
export class Rebalancer extends Context.Service<
  Rebalancer,
  {
    /** The options in force, every default filled in. */
    readonly options: RebalancerOptions
    /** Runs a sweep now, after any sweep in progress, and returns its decision. It does not wait for the moves. */
    readonly sweepOnce: Effect.Effect<SweepDecision>
    /**
     * Asks the running loop to sweep as soon as possible. Kicks that arrive before that sweep starts are merged. Never
     * waits.
     */
    readonly kick: Effect.Effect<void>
    /**
     * Sweeps at every interval and after kicks, until the signal completes or fails. A sweep in progress is finished
     * first. Without a signal, it runs until it is interrupted, as when leadership is lost; that also interrupts the
     * moves in progress. A second `run` waits for the first to end.
     */
    run(shutdown?: Effect.Effect<unknown, unknown>): Effect.Effect<void>
    /** The last plan, with its snapshot. Undefined until a sweep has made one. */
    readonly lastDecided: Effect.Effect<DecidedPlan | undefined>
    /** The last `options.history` decisions, newest last. */
    readonly recent: Effect.Effect<ReadonlyArray<SweepDecision>>
    /**
     * Decisions from now on. A reader that falls more than `options.history` decisions behind loses the oldest, and
     * never blocks a sweep.
     */
    readonly decisions: Stream.Stream<SweepDecision>
  }
>()("@coterie/rebalancer/Rebalancer") {
  /**
   * A rebalancer over any placement and with any planner; the planner also limits how much a sweep moves. It is idle
   * until you call `run` or `sweepOnce`. An invalid option is a defect (`OptionInvalid`): decode untrusted options with
   * `RebalancerOptions`.
   *
   * @example
   *   import { ElectionGate, type MigrationDispatcher, type Placement, Planner, Rebalancer } from "@coterie/rebalancer"
   *   import { Effect, Layer } from "effect"
   *
   *   export const rebalance = (cluster: Layer.Layer<MigrationDispatcher | Placement>) => {
   *     const layer = Rebalancer.layerPlacement({ interval: "10s" }).pipe(
   *       Layer.provide([cluster, Planner.layer(), ElectionGate.layerAlwaysReady])
   *     )
   *     return Rebalancer.use((loop) => loop.run()).pipe(Effect.provide(layer))
   *   }
   */
  static readonly layerPlacement = (
    options: RebalancerOptionsInput = {}
  ): Layer.Layer<Rebalancer, never, PlacementInputs | MigrationDispatcher> =>
    Layer.effect(Rebalancer, Effect.flatMap(checkLoopOptions(options), makeRebalancer))

  /** Runs the loop until the scope ends. */
  static readonly layerRun: Layer.Layer<never, never, Rebalancer> = Layer.effectDiscard(
    Effect.flatMap(Rebalancer, (rebalancer) => Effect.forkScoped(rebalancer.run()))
  )
}

const checkLoopOptions = (given: RebalancerOptionsInput): Effect.Effect<RebalancerOptions> => {
  const option = Object.keys(PlannerOptions.fields).find((name) => name in given)
  return option === undefined
    ? checkOptions("Rebalancer", RebalancerOptions, given)
    : Effect.die(new OptionInvalid({ of: "Rebalancer", option, detail: `pass ${option} to Planner.layer instead` }))
}

const makeRebalancer = Effect.fnUntraced(function* (options: RebalancerOptions) {
  const services = yield* Effect.context<PlacementInputs>()
  const dispatches = yield* makeDispatches(options.maxMovesPending)
  const published = yield* PubSub.sliding<SweepDecision>(options.history)
  const sweeping = yield* Semaphore.make(1)
  const running = yield* Semaphore.make(1)
  const kicked = yield* Latch.make(false)
  const repeatKick = yield* makeRepeatKick(kicked)
  let sweeps = 0
  let lastDecided: DecidedPlan | undefined
  let recent: ReadonlyArray<SweepDecision> = []
  yield* loopMetrics.register

  const sweep = Effect.fn("Rebalancer.sweep")(function* (trigger: SweepTrigger) {
    const at = DateTime.formatIso(yield* DateTime.now)
    const [took, { action, decided, isPremature, isRepairing, steps }] = yield* decidePlacement(
      options,
      dispatches.beginSweep()
    ).pipe(
      Effect.flatMap((outcome) => stillWanted(outcome, options)),
      Effect.catchCause(skipAfterDefect),
      Effect.timed,
      Effect.provide(services)
    )
    if (action._tag === "Dispatched")
      yield* dispatches.start(
        steps ?? action.moves,
        isRepairing === true ? Effect.delay(kicked.open, followUpAfter) : Effect.void
      )
    yield* repeatKick(trigger, isPremature === true)
    yield* loopMetrics.completed(took)
    sweeps += 1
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
    lastDecided: Effect.sync(() => lastDecided),
    recent: Effect.sync(() => recent),
    decisions: Stream.fromPubSub(published)
  })
})

/** A plan holds only so many moves. The repairs that it has left out, as of a dead node, follow this soon after them. */
const followUpAfter = Duration.seconds(1)

/** The waits are 1, 2, 4, 8 and 16 s. After that, the interval applies. */
const repeatsMax = 5

/**
 * A node's death causes a kick and elections at the same moment. A kick whose sweep came too early for that reason is
 * repeated. Returns a function to call after each sweep.
 */
const makeRepeatKick = Effect.fnUntraced(function* (kicked: Latch.Latch) {
  const waiting = yield* FiberHandle.make()
  let repeats = 0
  return Effect.fnUntraced(function* (trigger: SweepTrigger, isPremature: boolean) {
    if (!isPremature) repeats = 0
    else if (trigger === "kick" && repeats < repeatsMax)
      yield* FiberHandle.run(waiting, Effect.delay(kicked.open, Duration.seconds(2 ** repeats++)))
  })
})

/** One of the user's services threw, or interrupted itself. */
const skipAfterDefect = (cause: Cause.Cause<never>): Effect.Effect<SweepOutcome> =>
  Effect.as(
    reportDefect("rebalancer", cause, loopMetrics),
    skip({
      _tag: "metricsUnavailable",
      detail: truncateDetail(`the sweep failed: ${Cause.prettyErrors(cause)[0]?.message}`)
    })
  )

const report = (action: SweepAction) =>
  action._tag === "Dispatched"
    ? Effect.logInfo("The sweep dispatched moves").pipe(
        Effect.annotateLogs({
          first: action.changes?.[0] ?? action.moves[0],
          moves: action.moves.length + (action.changes?.length ?? 0)
        })
      )
    : Effect.andThen(
        countNoMove(action.reason._tag),
        Effect.logDebug("The sweep moved nothing").pipe(
          Effect.annotateLogs({ reason: action.reason._tag, detail: explainSkip(action.reason) })
        )
      )
