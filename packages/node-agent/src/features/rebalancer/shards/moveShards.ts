/** The sweeps that move a user's shards in mode `act`. */
import type { Finding } from "@coterie/election"
import { layerKickOnMembershipChange, MigrationDispatcher, Placement, Planner, Rebalancer } from "@coterie/rebalancer"
import { hasNodeToEmpty } from "@coterie/rebalancer/internal/core/backlog"
import { Context, Effect, Layer, Ref, Stream, SubscriptionRef } from "effect"

import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { sweepRefusal } from "../balance/balanceLoop.ts"
import { type RebalancerConfig, sweepOptions } from "../config.ts"
import { holdIn, type ShardFacts } from "../core/rules.ts"
import type { Moves } from "./watchedMoves.ts"
import type { Planning } from "./watchedPlanning.ts"

export interface ShardParts {
  readonly settings: SubscriptionRef.SubscriptionRef<RebalancerConfig["rebalancer"]>
  readonly planning: Planning
  readonly moves: Moves
  /** What has held back the last sweep. */
  readonly hold: Ref.Ref<ShardFacts["hold"]>
  readonly findings: Effect.Effect<ReadonlyArray<Finding>>
}

/** Sweeps until `reloaded` succeeds, and then waits for the moves that are under way. */
export const moveShards = Effect.fnUntraced(function* (
  parts: ShardParts,
  dispatcher: MigrationDispatcher["Service"],
  reloaded: Effect.Effect<unknown>
) {
  const { hold, moves, planning, settings } = parts
  const { changes } = yield* Overrides
  const refusal = sweepRefusal(settings, yield* AgentElection)
  const ports = Context.make(Placement, planning.placement).pipe(
    Context.add(Planner, planning.planner),
    Context.add(MigrationDispatcher, moves.dispatcher(dispatcher, refusal))
  )
  const layer = Layer.provide(
    Rebalancer.layerPlacement(sweepOptions(yield* SubscriptionRef.get(settings))),
    Layer.succeedContext(ports)
  )
  yield* moves.idle.await
  yield* Effect.gen(function* () {
    const rebalancer = yield* Rebalancer
    yield* Effect.addFinalizer(() => Ref.set(hold, undefined))
    yield* rebalancer.decisions.pipe(
      Stream.runForEach(({ action }) => Ref.update(hold, (before) => holdIn(action, before))),
      Effect.forkScoped({ startImmediately: true })
    )
    // The first element is the present, so a new leader sweeps at once.
    yield* Effect.forkScoped(Stream.runForEach(changes, () => rebalancer.kick))
    yield* Effect.forkScoped(hurry(parts, rebalancer.kick))
    yield* rebalancer.run(reloaded)
    yield* moves.idle.await
  }).pipe(Effect.scoped, Effect.provide(Layer.provideMerge(layerKickOnMembershipChange, layer)))
})

/**
 * Sweeps before the interval is over while a node is being emptied, because a sweep starts only one wave of moves. It
 * does so after a sweep that was held back too: the death of a node starts a sweep and elections at the same moment.
 */
const hurry = Effect.fnUntraced(
  function* ({ findings, hold, moves, planning }: ShardParts, kick: Effect.Effect<void>) {
    yield* moves.idle.await
    yield* Effect.sleep((yield* findings).length === 0 ? "1 second" : "5 seconds")
    const { failure, last } = planning.facts()
    const { drained } = yield* (yield* Overrides).current
    const isHeld = (yield* Ref.get(hold)) !== undefined || failure?.step === "plan yet"
    const isDraining = last === undefined ? drained.length > 0 : hasNodeToEmpty(last.snapshot)
    if (moves.idle.isOpen() && (isHeld || isDraining)) yield* kick
  },
  (round) => Effect.forever(round)
)
