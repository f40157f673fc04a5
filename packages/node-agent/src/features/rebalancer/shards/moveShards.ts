/** The sweeps that move a user's shards in mode `act`. */
import type { Finding } from "@coterie/election"
import { Decisions, MigrationDispatcher, Placement, Planner, Rebalancer } from "@coterie/rebalancer"
import { Context, type Duration, Effect, Layer, Stream, type SubscriptionRef } from "effect"

import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { sweepRefusal } from "../balance/balanceLoop.ts"
import type { RebalancerConfig } from "../config.ts"
import { isEmptying } from "../core/drainedShards.ts"
import type { Moves } from "./watchedMoves.ts"
import type { Planning } from "./watchedPlanning.ts"

export interface ShardParts {
  readonly settings: SubscriptionRef.SubscriptionRef<RebalancerConfig["rebalancer"]>
  readonly planning: Planning
  readonly moves: Moves
  readonly findings: () => ReadonlyArray<Finding>
}

/** Sweeps until `reloaded` succeeds, and then waits for the moves that are under way. */
export const moveShards = Effect.fnUntraced(function* (
  parts: ShardParts,
  interval: Duration.Duration,
  reloaded: Effect.Effect<unknown>
) {
  const { moves, planning, settings } = parts
  const { changes, decisions } = yield* Overrides
  const refusal = sweepRefusal(settings, yield* AgentElection)
  const ports = Context.make(Placement, planning.placement).pipe(
    Context.add(Planner, planning.planner),
    Context.add(MigrationDispatcher, moves.dispatcher(refusal))
  )
  const layer = Layer.provide(Rebalancer.layerPlacement({ interval }), [
    Layer.succeedContext(ports),
    decisions === undefined ? Layer.empty : Layer.succeed(Decisions, decisions)
  ])
  yield* moves.idle.await
  yield* Effect.gen(function* () {
    const rebalancer = yield* Rebalancer
    // The first element is the present, so a new leader sweeps at once.
    yield* Effect.forkScoped(Stream.runForEach(changes, () => rebalancer.kick))
    yield* Effect.forkScoped(hurryDrains(parts, rebalancer.kick))
    yield* rebalancer.run(reloaded)
    yield* moves.idle.await
  }).pipe(Effect.scoped, Effect.provide(layer))
})

/** A sweep starts only one wave of moves, and a drain should not wait an interval for each further one. */
const hurryDrains = Effect.fnUntraced(
  function* ({ moves, planning, findings }: ShardParts, kick: Effect.Effect<void>) {
    yield* moves.idle.await
    yield* Effect.sleep(findings().length === 0 ? "1 second" : "5 seconds")
    const last = planning.last()
    const { drained } = yield* (yield* Overrides).current
    if (moves.idle.isOpen() && (last === undefined ? drained.length > 0 : isEmptying(last.snapshot)))
      yield* kick
  },
  (round) => Effect.forever(round)
)
