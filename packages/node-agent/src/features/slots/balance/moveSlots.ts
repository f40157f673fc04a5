/**
 * Moves slots wherever the planner wants them, again and again. While operators pause, slots move only for drains and
 * pins.
 */
import {
  type ClusterSnapshot,
  type Decided,
  Overrides,
  type ElectionGate,
  type MigrationDispatcher,
  type Placement,
  type Plan,
  Planner,
  Rebalancer,
  type SweepDecision
} from "@coterie/rebalancer"
import { Context, Duration, Effect, Layer, Stream } from "effect"

import { slotPlanning } from "./slotPlans.ts"

/** The first reading takes 5 s, one after a move twice that. */
const readTimeout = Duration.seconds(20)

/** Time until the next sweep while an operator waits for slots, and while the cluster holds moves up. */
const soon = Duration.seconds(1)
const later = Duration.seconds(3)

/**
 * Time until the load is measured again after a failure. The failure is in `status` until then, and one failover can
 * cause it.
 */
export const afterFailure = Duration.seconds(10)

/** What moving slots takes. */
export interface SlotSweeps {
  readonly ports: Context.Context<ElectionGate | MigrationDispatcher | Placement>
  readonly interval: Duration.Duration
  /** The overrides, then each change. */
  readonly overrides: Stream.Stream<Decided>
  /** Hears of every sweep. */
  readonly watch: (decision: SweepDecision) => void
  /** Hears of every plan, as it is carried out. */
  readonly watchPlan: (snapshot: ClusterSnapshot, plan: Plan) => Effect.Effect<void>
  /** Whether the last moves were given up; the next sweep then waits for the interval. */
  readonly isStuck: Effect.Effect<boolean>
  /** Shortens the next reading of the placement. */
  readonly hurry: Effect.Effect<void>
  /** Each element asks for a sweep, if a drain or a pin waits for one. */
  readonly retries: Stream.Stream<void>
}

/** Runs until it is interrupted. */
export const moveSlots = (sweeps: SlotSweeps): Effect.Effect<void> => {
  const { hurry, interval, isStuck, overrides, ports, retries, watch, watchPlan } = sweeps
  let isPaused = false
  let hasOrders = false
  const planner = Layer.effect(
    Planner,
    Effect.map(Planner, (planner) => ({
      plan: (snapshot) =>
        planner.plan(snapshot).pipe(
          Effect.map((plan) => (isPaused ? onlyOrders(plan) : plan)),
          Effect.tap((plan) => (snapshot.isTentative === true ? Effect.void : watchPlan(snapshot, plan)))
        )
    }))
  ).pipe(Layer.provide(Planner.layer(slotPlanning)))

  return Effect.gen(function* () {
    const rebalancer = yield* Rebalancer
    const kickInHurry = Effect.andThen(hurry, rebalancer.kick)
    const kickForOrders = Effect.suspend(() => (hasOrders ? kickInHurry : Effect.void))
    const follow = Stream.runForEach(Stream.concat(overrides, Stream.never), ({ drained, paused, pins }) => {
      isPaused = paused !== null
      hasOrders = drained.length + pins.length > 0
      return kickForOrders
    })
    const report = Stream.runForEach(rebalancer.decisions, (decision) =>
      Effect.flatMap(isStuck, (stuck) => {
        watch(decision)
        const isAwaited = hasOrders && !stuck
        const delay = nextSweepIn(decision, isAwaited)
        if (delay === undefined) return Effect.void
        return Effect.delay(isAwaited ? kickInHurry : rebalancer.kick, delay)
      })
    )
    yield* Effect.raceAllFirst([rebalancer.run(), follow, report, Stream.runForEach(retries, () => kickForOrders)])
  }).pipe(
    Effect.provide(
      Rebalancer.layerPlacement({
        interval,
        readTimeout,
        // A slot is a move, and a plan may move them all.
        maxMovesPending: slotPlanning.maxMoves
      }).pipe(Layer.provide([planner, Layer.succeedContext(ports)]))
    ),
    // The loop must not apply drains and pauses too: they name agents, and its own rule for a pause would hold pins back.
    Effect.updateContext((services: Context.Context<never>) => Context.omit(Overrides)(services))
  )
}

/** When to sweep again before the interval is over; undefined for not at all. */
const nextSweepIn = ({ action }: SweepDecision, isAwaited: boolean): Duration.Duration | undefined => {
  // One sweep may not finish a drain: moves can be withdrawn, or wait for room that others make.
  if (action._tag === "Dispatched") return isAwaited ? soon : undefined
  const { reason } = action
  // The obstacle is in `status` until a sweep finds it gone.
  if (reason._tag === "electing" && reason.group === "valkey") return later
  if (reason._tag === "metricsUnavailable") return isAwaited ? later : afterFailure
  return isAwaited && reason._tag === "electing" ? soon : undefined
}

const onlyOrders = ({ moves }: Plan): Plan => {
  const ordered = moves.filter(({ cause }) => cause === "draining" || cause === "pinned")
  return {
    moves: ordered,
    rest: ordered.length > 0 ? undefined : { _tag: "nothingToMove", detail: "operators paused the agents" }
  }
}
