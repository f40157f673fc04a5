/** What the elected agent does about the shards by itself: it only plans in mode `advise`, and moves them in mode `act`. */
import { Decisions, MigrationDispatcher, Placement, Planner, Rebalancer } from "@coterie/rebalancer"
import { Context, type Duration, Effect, Layer, Schedule, Stream, SubscriptionRef } from "effect"

import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { RebalancerConfig } from "../config.ts"
import { isEmptying } from "../core/drainedShards.ts"
import type { Moves } from "./watchedMoves.ts"
import type { Planning } from "./watchedPlanning.ts"

/** What the duty works with. */
export interface DutyParts {
  readonly settings: SubscriptionRef.SubscriptionRef<RebalancerConfig["rebalancer"]>
  readonly planning: Planning
  readonly moves: Moves
  readonly problems: () => ReadonlyArray<string>
}

/** Runs until it is interrupted. After a reload it begins again, once the moves under way have ended. */
export const balanceDuty = Effect.fnUntraced(
  function* (parts: DutyParts) {
    const begun = yield* SubscriptionRef.get(parts.settings)
    const reloaded = Stream.runHead(
      Stream.filter(SubscriptionRef.changes(parts.settings), (now) => now !== begun)
    )
    yield* parts.moves.idle.await
    yield* begun.mode === "act"
      ? act(parts, begun.interval, reloaded)
      : Effect.raceFirst(advise(parts.planning, begun.interval), reloaded)
  },
  (round) => Effect.forever(round)
)

const advise = ({ placement, planner }: Planning, interval: Duration.Duration) =>
  Effect.flatMap(placement.read, (snapshot) => planner.plan(snapshot)).pipe(
    // `Planning` remembers the failure for the status.
    Effect.ignore,
    Effect.repeat(Schedule.spaced(interval))
  )

const act = Effect.fnUntraced(function* (
  parts: DutyParts,
  interval: Duration.Duration,
  reloaded: Effect.Effect<unknown>
) {
  const { moves, planning, settings } = parts
  const { changes, decisions } = yield* Overrides
  const { election } = yield* AgentElection
  const refusal = Effect.gen(function* () {
    if ((yield* SubscriptionRef.get(settings)).mode !== "act") return "rebalancer.mode is advise now"
    // A process that was stopped for a while gets here before it hears that it no longer leads.
    return (yield* election?.isLeader ?? Effect.succeed(true)) ? undefined : "this agent no longer leads"
  })
  const ports = Context.make(Placement, planning.placement).pipe(
    Context.add(Planner, planning.planner),
    Context.add(MigrationDispatcher, moves.dispatcher(refusal))
  )
  const layer = Layer.provide(Rebalancer.layerPlacement({ interval }), [
    Layer.succeedContext(ports),
    decisions === undefined ? Layer.empty : Layer.succeed(Decisions, decisions)
  ])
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
  function* ({ moves, planning, problems }: DutyParts, kick: Effect.Effect<void>) {
    yield* moves.idle.await
    yield* Effect.sleep(problems().length === 0 ? "1 second" : "5 seconds")
    const last = planning.last()
    const { drained } = yield* (yield* Overrides).current
    if (moves.idle.isOpen() && (last === undefined ? drained.length > 0 : isEmptying(last.snapshot)))
      yield* kick
  },
  (round) => Effect.forever(round)
)
